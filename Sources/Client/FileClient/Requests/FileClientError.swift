import Formats
import HTTPSyntax
import IORuntime
import Primitives

/// Why a transfer or a request failed.
package enum FileClientError: Error, Equatable, Sendable {
    /// Every attempt failed. `last` is the last failure, and `reason` what that edge said.
    case noEdgeAnswered(
        subject: String, edge: EdgeAddress, last: EdgeFailure, reason: EdgeRefusal?, attempts: Int)
    /// An edge refused the request.
    case refused(EdgeRefusal, subject: String)
    case file(FileError)
    case notUploadable(path: String, FileKind)
    case noSuchFile(path: String)
    case noUploadPlace(UploadPlan.Refusal)
    /// The file changed while it was sent.
    case changedWhileSent(path: String)
    /// The edge stored other bytes than were sent.
    case storedDifferently(subject: String, sent: String, stored: String)
    /// The object's bytes do not have its checksum, after several attempts.
    case corrupted(subject: String, expected: String, received: String)
    case noDownloadPlace(subject: String, DownloadName.Refusal)
    /// A symbolic link, or a file in place of a folder, is in the way.
    case blockedByEntry(path: String, FileKind)
    case nothingThere(RemotePath)
    case noSuchVersion(RemotePath)
    /// No version is left that could be restored.
    case nothingKept(RemotePath)
    /// No delete marker hides the object.
    case notDeleted(RemotePath)
    /// To restore a version would lose the present one.
    case keepsNoVersions(RemotePath)
    /// The path begins with no name of a drive that the user may see.
    case noSuchDrive(path: String)
    /// The trash has nothing with this path or id.
    case notInTrash(String)
    /// The session of `holdfast login` is no longer valid.
    case sessionEnded
    /// The object was replaced or removed while it was read.
    case changedWhileRead(RemotePath)
    /// A drive takes the names of two files for the same, so the second would replace the first.
    case sameName(first: String, second: String)
    /// The object has no checksum, and the caller requires one.
    case uncheckable(RemotePath)
    /// The file and the object do not have the same bytes.
    case differs(path: String, RemotePath)
    /// Another process is writing to the file.
    case busy(path: String)
    /// The copy of an object would be that object.
    case copyOntoItself(RemotePath)
    /// A folder cannot be copied into itself.
    case copyIntoItself(RemotePath, into: RemotePath)
    case keyTooLong(RemotePath)
    /// A pipe has more bytes than the greatest number of parts of this size.
    case streamTooLong(RemotePath, limitBytes: UInt64)
    case unreadableInput
    /// A folder was named where an object is meant.
    case isFolder(RemotePath)
    /// The response does not follow the protocol.
    case malformedAnswer(subject: String)
    /// The response, or the object, is longer than its limit.
    case answerTooLarge(subject: String, limitBytes: Int)
    /// `https://` without certificates to trust.
    case noSecurity(EdgeAddress)
    /// The caller cancelled the work.
    case cancelled
    /// HTTP cannot express the request.
    case unsendable(subject: String)
}

/// A refusal of an edge.
package struct EdgeRefusal: Error, Equatable, Sendable {
    package let status: UInt16
    /// S3's code for the reason; empty if the response has none.
    package let code: String
    package let message: String

    package init(status: UInt16, code: String, message: String) {
        self.status = status
        self.code = code
        self.message = message
    }

    /// Reads the reason from the body of a response, if there is one.
    init(status: Status, body: [UInt8]) {
        var code = ""
        var message = ""
        if let error = EdgeAnswer.document(body) {
            code = error.first("Code")?.text ?? ""
            message = error.first("Message")?.text ?? ""
        } else if let problem = JSONValue(body) {
            // The files API (RFC 9457).
            code = problem["type"]?.text?.splitBytes(separator: "/").last.map(String.init) ?? ""
            message = problem["detail"]?.text ?? ""
        }
        self.init(status: status.rawValue, code: Self.oneLine(code), message: Self.oneLine(message))
    }

    /// Makes text from others safe for a terminal: a bounded length, without control characters.
    private static func oneLine(_ text: String) -> String {
        let scalars = text.unicodeScalars.prefix(300).map { $0.value < 0x20 ? " " : $0 }
        return String(String.UnicodeScalarView(scalars))
    }

    /// What the user can do; nil if the reason is enough.
    package var advice: String? {
        switch self.code {
        case "InvalidAccessKeyId": "check the access key (HOLDFAST_KEY)"
        case "SignatureDoesNotMatch": "check the secret (HOLDFAST_SECRET)"
        case "RequestTimeTooSkewed": "set the clock of this machine"
        case "AccessDenied": "you have no right to it"
        case "NoSuchBucket": "see holdfast ls for those there are"
        case "no-such-file": "if it was deleted, holdfast trash shows it"
        case "BucketNotEmpty":
            "remove what is in it first (--recursive), and what it keeps of the past (--versions)"
        case "MethodNotAllowed",
            "" where self.status == 405:
            "a version that only marks a delete has no bytes; choose another"
        case "" where self.status == 403: "you have no right to it, or the access key is wrong"
        default: nil
        }
    }
}

extension FileClientError: CustomStringConvertible {
    /// One line for a user: what happened, to what, and what to do.
    package var description: String {
        switch self {
        case .noEdgeAnswered(let subject, let edge, let last, let reason, let attempts):
            "\(subject): not done in \(TransferText.counted(attempts, "attempt")); the edge "
                + "\(EdgeTrouble(edge: edge, failure: last, reason: reason))"
                + (last.advice.map { "; \($0)" } ?? "")
        case .refused(let refusal, let subject): "\(subject): \(refusal)"
        case .file(let error): "\(error.sentence)"
        case .notUploadable(let path, let kind):
            "\(path): is \(kind.noun), and only files and folders are stored"
        case .noSuchFile(let path): "\(path): no such file or folder"
        case .noUploadPlace(let refusal): refusal.sentence
        case .changedWhileSent(let path):
            "\(path): changed while it was sent; put it again when nobody writes to it"
        case .storedDifferently(let subject, let sent, let stored):
            "\(subject): stored with the checksum \(stored), but \(sent) was sent; put it again"
        case .corrupted(let subject, let expected, let received):
            "\(subject): its bytes have the checksum \(received), but \(expected) was announced; "
                + "nothing was kept"
        case .noDownloadPlace(let subject, let refusal):
            "\(subject): not fetched, because its key \(refusal.phrase)"
        case .blockedByEntry(let path, let kind):
            "\(path): is \(kind.noun) and in the way; nothing is written through it"
        case .nothingThere(let path):
            "\(path): there is no such object, and no folder of that name has any; "
                + "holdfast ls \(path.bucket) shows what there is"
        case .noSuchVersion(let path):
            "\(path): there is no such version; holdfast versions list \(path) shows them"
        case .nothingKept(let path):
            "\(path): no version of it is left; older ones are kept where holdfast versions keep "
                + "\(path.bucket) was given before"
        case .notDeleted(let path):
            "\(path): was not deleted; to bring back an older version, name it: holdfast versions "
                + "restore \(path) --version ID"
        case .keepsNoVersions(let path):
            "\(path): what is there now would be lost; let \(path.bucket) keep versions first: "
                + "holdfast versions keep \(path.bucket)"
        case .noSuchDrive(let path):
            "\(path): there is no such drive, or you can't see it; a path begins with the name of a "
                + "drive, such as ada/photos"
        case .notInTrash(let name):
            "\(name): is not in the trash; holdfast trash shows what is"
        case .sessionEnded: "the session has ended; sign in again with holdfast login"
        case .changedWhileRead(let path):
            "\(path): changed while it was read; run the command again for what is there now"
        case .sameName(let first, let second):
            "\(second): not stored, since it and \(first) are one name in a drive; rename one of them"
        case .uncheckable(let path):
            "\(path): the edge has no checksum to compare its bytes with; without --verify it is "
                + "fetched all the same"
        case .differs(let path, let object):
            "\(path): read back, it is not what \(object) is; run the command again, and look at "
                + "the disk when that does not help"
        case .busy(let path):
            "\(path): another holdfast writes it just now; wait until that one has ended"
        case .copyOntoItself(let path): "\(path): source and destination are the same object"
        case .copyIntoItself(let path, let destination):
            "\(path): a folder cannot be copied into itself (\(destination)); name a place outside"
        case .keyTooLong(let path):
            "\(path): a key has at most \(RemotePath.keyLimitBytes) bytes"
        case .streamTooLong(let path, let limitBytes):
            "\(path): more than \(TransferText.size(limitBytes)) have come, and nothing is kept; give "
                + "larger parts (--part-mib)"
        case .unreadableInput: "standard input cannot be read; nothing is kept"
        case .isFolder(let path):
            "\(path): is a folder, not an object; ls, du, cp, get and rm --recursive take folders"
        case .malformedAnswer(let subject):
            "\(subject): the answer is not one of an S3 service; check the address of the edge"
        case .answerTooLarge(let subject, let limitBytes):
            "\(subject): has more than \(limitBytes) bytes"
        case .noSecurity(let edge): "\(edge): no certificates to trust; set HOLDFAST_CA"
        case .cancelled: "called off"
        case .unsendable(let subject): "\(subject): cannot be put into a request"
        }
    }
}

extension EdgeRefusal: CustomStringConvertible {
    package var description: String {
        var text = self.code.isEmpty ? "the edge answered \(self.status)" : self.code
        if !self.message.isEmpty { text += ": \(self.message)" }
        if let advice = self.advice { text += " (\(advice))" }
        return text
    }
}

extension EdgeTrouble: CustomStringConvertible {
    package var description: String {
        "\(self.edge) \(self.failure)" + (self.reason.map { ", saying \($0)" } ?? "")
    }
}

extension EdgeFailure {
    /// What the user can do; nil if they can only wait.
    fileprivate var advice: String? {
        switch self {
        case .unreachable: "check the addresses (HOLDFAST_EDGES), and that the nodes run"
        case .untrusted: "check the authority (HOLDFAST_CA) and the name in the address"
        case .broken, .timedOut, .overloaded, .failed, .corrupted: nil
        }
    }
}

extension EdgeFailure: CustomStringConvertible {
    /// Continues the sentence after "the edge".
    package var description: String {
        switch self {
        case .unreachable: "cannot be reached"
        case .broken: "broke the connection off"
        case .timedOut: "did not answer in time"
        case .overloaded: "is overloaded"
        case .failed(let status): "failed with status \(status)"
        case .corrupted: "sent wrong bytes"
        case .untrusted(let reason): "is not trusted: \(reason)"
        }
    }
}

extension FileKind {
    fileprivate var noun: String {
        switch self {
        case .file: "a file"
        case .directory: "a folder"
        case .symbolicLink: "a symbolic link"
        case .special: "a device, socket or pipe"
        }
    }
}

extension FileError {
    fileprivate var sentence: String {
        switch self {
        case .notFound(let path): "\(path): no such file or folder"
        case .exists(let path): "\(path): exists already"
        case .full(let path): "\(path): the disk is full"
        case .system(let call, let path, let errno):
            switch errno {
            case 13, 1: "\(path): permission denied"
            case 21: "\(path): is a folder"
            case 20: "\(path): a file is in the way of a folder"
            case 22 where call != "read", 36, 84: "\(path): this file system can't have such a name"
            default: "\(path): \(call) failed (error \(errno))"
            }
        }
    }
}

extension UploadPlan.Refusal {
    fileprivate var sentence: String {
        switch self {
        case .sameKey(let key, let first, let second):
            "\(first) and \(second) would both become \(key); put them one by one"
        case .keyTooLong(let path, let sizeBytes):
            "\(path): its key would have \(sizeBytes) bytes; \(RemotePath.keyLimitBytes) is the limit"
        case .unusableName(let path): "\(path): its name cannot be a key (it is not UTF-8)"
        }
    }
}

extension DownloadName.Refusal {
    /// Continues the sentence after "its key".
    fileprivate var phrase: String {
        switch self {
        case .outsideFolder: "is not in the folder that was asked for"
        case .emptySegment: "has an empty part between slashes"
        case .dotSegment: "has a part . or .. and would leave the directory"
        case .nulByte: "has a zero byte"
        case .segmentTooLong(let sizeBytes):
            "has a part of \(sizeBytes) bytes; \(DownloadName.segmentLimitBytes) is the limit"
        }
    }
}
