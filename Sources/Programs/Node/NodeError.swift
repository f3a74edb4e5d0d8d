import Catalog
import IORuntime
import Primitives

/// The reasons why a node can't start. Each message says what to do.
package enum NodeError: Error, Equatable, Sendable, CustomStringConvertible {
    case file(String)
    /// A file in the identity directory is missing or malformed.
    case identity(path: String, reason: String)
    /// The data directory belongs to another cluster or node.
    case foreignData(directory: String, found: String, expected: String)
    case unknownFormat(directory: String)
    /// The node has run before, but its data is missing, and its vote still counts.
    case dataGone(directory: String)
    /// A part of the data is missing, and so is the file system that it was on.
    case notMounted(directory: String)
    /// The node may have lost a Raft vote.
    case damaged(directory: String, reason: String)
    /// The disk failed again soon after a recovery. `note` is the path of the failure record.
    case diskFailing(directory: String, reason: String, note: String)
    /// `option` is the setting that chooses the listener's address.
    case cannotListen(option: String, StreamError)
    case cannotJoin(String)
    /// This release can't run at the cluster's version.
    case unsupportedVersion(ClusterVersion, supported: ClosedRange<ClusterVersion>)
    case store(String)
    /// The process terminated during startup.
    case stopped(String)

    package var description: String {
        switch self {
        case .file(let reason): reason
        case .identity(let path, let reason):
            (reason.hasPrefix(path) ? reason : "\(path): \(reason)")
                + "; " + Self.advice(forIdentityFile: path)
        case .foreignData(let directory, let found, let expected):
            "\(directory) belongs to \(found), not \(expected); point --data at this node's own "
                + "directory"
        case .unknownFormat(let directory): DirectoryFormat.refusal(of: directory)
        case .dataGone(let directory):
            "\(directory) is empty, but this node has run before. Starting without its Raft "
                + "state could lose acknowledged writes. Check --data, and that the disk is "
                + "mounted. Don't restore an older copy. \(Self.replacement)"
        case .notMounted(let directory):
            "\(directory) is empty, and the disk that it was on isn't mounted. Mount that disk, or "
                + "replace the node if it has failed"
        case .damaged(let directory, let reason):
            "\(directory) is damaged (\(reason)). This node may have lost a Raft vote, so it "
                + "must not rejoin under its ID. \(Self.replacement)"
        case .diskFailing(let directory, let reason, let note):
            "the disk of \(directory) failed twice within an hour (\(reason)). Check the disk. "
                + "To try again, delete \(note). \(Self.replacement)"
        case .cannotListen(let option, .privilegedPort(let address)):
            "cannot listen on \(address): ports below 1024 need the capability "
                + "CAP_NET_BIND_SERVICE, which the packaged service has. Grant it with `setcap "
                + "cap_net_bind_service=+ep PROGRAM`, or choose another port with \(option)"
        case .cannotListen(let option, .addressInUse(let address)):
            "cannot listen on \(address), which is in use; stop the other program, or choose "
                + "another port with \(option)"
        case .cannotListen(let option, let error): "cannot listen: \(error); check \(option)"
        case .cannotJoin(let reason): "cannot join the cluster: \(reason)"
        case .unsupportedVersion(let version, let supported):
            "the cluster has version \(version), but this release supports only versions "
                + "\(supported.lowerBound) to \(supported.upperBound). Install the release that "
                + "the other nodes run (see `holdfast help upgrade`)"
        case .store(let reason) where reason.contains("While lock file"):
            "the data directory is in use by another process: \(reason)"
        case .store(let reason): "cannot open the node's storage: \(reason)"
        case .stopped(let reason): reason
        }
    }

    private static let replacement =
        "If a majority of the nodes is running, replace this one: run `holdfast node remove ID "
        + "--lost`, then `holdfast node add`. Otherwise keep all data directories, and recover "
        + "the files with `holdfast export` (see ops/guide/recover.md)"

    private static func advice(forIdentityFile path: String) -> String {
        switch path.splitBytes(separator: "/").last.map(String.init) {
        case NodeIdentity.File.masterKeys:
            "copy it from another meta node, or from your offline copy. A new key can't decrypt "
                + "the existing files (see ops/guide/recover.md)"
        case NodeIdentity.File.configuration:
            "check that --identity is this node's identity directory, or restore the file"
        case NodeIdentity.File.authority: "copy it from another node of this cluster"
        case NodeIdentity.File.serverCertificate, NodeIdentity.File.serverKey:
            "install the HTTPS certificate and its key again, in PEM format"
        default: "restore the file from a copy of this node's identity. \(Self.replacement)"
        }
    }
}
