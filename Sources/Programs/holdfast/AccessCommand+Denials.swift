import FileClient
import Formats
import Gateway
import Node
import Primitives

extension AccessCommand {
    /// `holdfast access denial [ID]`: prints what the edges remember about refused requests.
    static func showDenials(_ call: Invocation) async throws {
        let id = call.operands.first?.uppercased()
        guard id != "" else { throw CommandError.usage("the request's ID is empty") }
        let (records, silent) = try await call.cluster().denials(of: id)
        Results.beginList()
        for record in records {
            let time = ISOTime.text(record.time)
            let request =
                "\(ListTime.exact(time)) \(record.request) node \(record.node)"
                + (record.status == 0
                    ? ""
                    : ": \(record.status) for \(record.method) \(record.path) "
                        + "from \(record.client), user \(record.user)")
            let object: JSONLine.Object = [
                "time": time, "request": record.request, "node": record.node.rawValue,
                "status": UInt32(record.status), "method": record.method, "path": record.path,
                "client": record.client, "user": record.user, "rule": record.rule,
            ]
            Results.write(
                TransferText.printable(request) + "\n  " + TransferText.printable(record.rule),
                json: object)
        }
        // A cause that is missing may be at a silent edge too.
        if !silent.isEmpty, id == nil || records.isEmpty || records.last?.cause != nil {
            let nodes = silent.map { "node \($0)" }.joined(separator: ", ")
            throw CommandError.failed(
                "no answer from \(nodes), which may know more; see `holdfast status`",
                code: .unavailable)
        }
        guard let id, records.isEmpty else { return }
        throw CommandError(
            "no edge remembers a denial of request \(id). If it is old, or its node has restarted, "
                + "search the nodes' logs for the ID", status: ExitStatus.notFound)
    }
}
