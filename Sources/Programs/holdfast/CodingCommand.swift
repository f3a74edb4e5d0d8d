import Catalog
import FileClient
import Health
import Node
import Placement
import Primitives
import Settings

/// `holdfast coding`: turns erasure coding on and off.
enum CodingCommand {
    static let subcommand = Subcommand(
        name: "coding", summary: LayoutCommand.subcommand.summary,
        help: """
            \(Self.verbs.usage(of: "coding"))

            Erasure coding saves disk space. Every write is still three copies. With the
            code K+M, a large, cold chunk then becomes K+M fragments on different stores,
            of which any M may be lost. CODE is 2+2, 3+2, 4+2 or 6+3.

            \(Self.verbs.summaries)

              --dir DIR     the cluster directory created by holdfast init
              --after TIME  the age from which a chunk is cold (default 1d)

            """,
        verbs: Self.verbs)

    private static let verbs: [Verb] = [
        Verb(
            "plan", "[CODE] [--after TIME] [--dir DIR]",
            help: "show the savings and conditions; without CODE, suggest one"
        ) { try await Self.turnOn($0, applies: false) },
        Verb(
            "on", "[CODE] [--after TIME] [--dir DIR]",
            help: "start converting in the background, or change the code or the age"
        ) { try await Self.turnOn($0, applies: true) },
        Verb("off", "[--dir DIR]", help: "convert back to three copies, if they fit") { call in
            let cluster = try await call.cluster()
            let layout = try await cluster.currentLayout()
            guard layout.coding != nil else { return OutputLine.write("coding is already off") }
            try await Self.requireSpaceForCopies(after: layout, cluster)
            try await cluster.replace(
                layout, with: try ClusterOperator.layout(after: layout, coding: nil))
            OutputLine.write("coding is off; see `holdfast coding status` for the progress")
        },
        Verb("status", "[--dir DIR]", help: "show the progress, and why conversion waits") { call in
            let cluster = try await call.cluster()
            let layout = try await cluster.currentLayout()
            var status = try await StatusCommand.fetch(from: cluster)
            let lines = StatusTable(status).codingLines
            let (counts, isCounted) = (status.repairs, status.uncountedGroups.isEmpty)
            let off = "coding: off" + (isCounted ? "" : ", still counting")
            for line in lines.isEmpty ? [off] : lines { OutputLine.write(line) }
            // Nothing waits for a store that has lost its share.
            status.nodes.removeAll {
                $0.state == .down && layout.descriptor(of: NodeID($0.id))?.state != .active
            }
            let obstacle: String? = lines.isEmpty ? nil : status.conversionObstacle
            if let obstacle { OutputLine.write("conversion waits: " + obstacle) }
            let (policy, isWaiting) = (layout.coding?.policy, obstacle != nil)
            Results.write(json: [
                "code": policy?.code.description, "minAgeSeconds": policy?.minAgeSeconds,
                "chunksCoded": counts.chunksCoded, "bytesCoded": counts.bytesCoded,
                "chunksConverting": counts.chunksConverting, "bytesSaved": counts.bytesSaved,
                "counted": isCounted, "waiting": isWaiting, "detail": obstacle,
            ])
            if let policy { _ = try await Self.describe(policy, cluster) }
        },
    ]

    private static func turnOn(_ call: Invocation, applies: Bool) async throws {
        let given = call.operands.first.flatMap { ErasureCode($0) }
        if given == nil, let text = call.operands.first {
            throw CommandError.usage("invalid code '\(text)': expected 2+2, 3+2, 4+2 or 6+3")
        }
        let age = try call.settings.seconds("after", in: 1...3_650 * 86_400)
        let cluster = try await call.cluster()
        let layout = try await cluster.currentLayout()
        let (old, stores) = (layout.coding?.policy, layout.nodes.count { $0.state == .active })
        // The widest code that leaves a spare store to repair onto.
        let possible = ErasureCode.allCases.filter { $0.obstacle(on: layout.nodes) == nil }
        let suggested = possible.last { $0.fragmentCount < stores } ?? possible.last ?? .twoPlusTwo
        // Without CODE, `on` keeps the current code, so that `on --after 7d` changes only the age.
        // `plan` shows the suggestion instead.
        let code = given ?? (applies ? old?.code : nil) ?? suggested
        var policy = old ?? CodingPolicy(code: code)
        (policy.code, policy.minAgeSeconds) = (code, age.map { UInt32($0) } ?? policy.minAgeSeconds)
        let next = try ClusterOperator.layout(after: layout, coding: policy)

        let sizes = try await Self.describe(policy, cluster)
        Self.reportSavings(of: policy, sizes, in: next)
        OutputLine.write("a coded chunk survives the loss of any \(code.parityCount) stores")
        OutputLine.write("before: " + ClusterOperator.odds(layout.statistics))
        OutputLine.write("after: " + ClusterOperator.odds(next.statistics))
        if code.fragmentCount == stores {
            OutputLine.write(
                """
                with \(stores) fragments on \(stores) stores:
                  - a lost node can't be repaired until another joins
                  - no store can be drained until another joins
                  - the smallest store sets the capacity
                """)
        }
        if let old, old.code != code {
            OutputLine.write(
                "chunks return to three copies on their way from \(old.code) to \(code)")
            try await Self.requireSpaceForCopies(after: layout, cluster)
        }
        if old?.code != code,
            let obstacle = try await cluster.spaceObstacle(in: next, codedBytes: sizes.largeBytes)
        {
            throw CommandError.failed("with \(code), \(obstacle)", code: .refused)
        }
        // `on` never applies a code that is only a suggestion: the operator must name it.
        guard applies, given != nil || old != nil else {
            let others = possible.filter { $0 != code }.map(\.description).joined(separator: ", ")
            if !others.isEmpty { OutputLine.write("other possible codes: " + others) }
            let option = age.map { " --after " + DurationText.format($0) } ?? ""
            let advice = "to start, run `holdfast coding on \(code)\(option)`"
            if applies { throw CommandError.usage("missing CODE; " + advice) }
            return OutputLine.write(advice)
        }
        if policy != old { try await cluster.replace(layout, with: next) }
        OutputLine.write("coding is on; see `holdfast coding status` for the progress")
    }

    private static func reportSavings(of policy: CodingPolicy, _ sizes: ChunkSizes, in next: Layout)
    {
        let code = policy.code
        let before = sizes.totalBytes * 3
        let saved =
            sizes.largeBytes * 3 - sizes.largeBytes * UInt64(code.fragmentCount)
            / UInt64(code.dataCount)
        Results.write(
            "saves about \(TransferText.size(saved)) of the \(TransferText.size(before)) "
                + "that three copies take",
            json: [
                "code": code.description, "minAgeSeconds": policy.minAgeSeconds,
                "minChunkBytes": policy.minChunkBytes, "bytesBefore": before, "bytesSaved": saved,
                "layout": LayoutCommand.object(next),
            ])
    }

    /// Prints which chunks a policy selects, and returns their sizes.
    private static func describe(_ policy: CodingPolicy, _ cluster: ClusterOperator) async throws
        -> ChunkSizes
    {
        let size = TransferText.size(UInt64(policy.minChunkBytes))
        let age = DurationText.format(Int64(policy.minAgeSeconds))
        OutputLine.write("\(policy.code) codes chunks of \(size) or more, once they are \(age) old")
        let sizes = try await cluster.chunkSizes(for: policy)
        OutputLine.write(
            "about \(TransferText.size(sizes.largeBytes)) are in such chunks; "
                + "\(TransferText.size(sizes.totalBytes - sizes.largeBytes)) in smaller ones keep "
                + "three copies")
        return sizes
    }

    /// Prints the space that decoding all chunks needs, and throws if the stores lack it.
    private static func requireSpaceForCopies(
        after layout: Layout, _ cluster: ClusterOperator
    ) async throws {
        let status = try await StatusCommand.fetch(from: cluster)
        guard status.uncountedGroups.isEmpty else {
            throw CommandError.failed(
                "the chunks are still being counted; try again shortly", code: .busy)
        }
        let more = TransferText.size(status.repairs.bytesSaved)
        OutputLine.write("three copies need \(more) more disk space")
        guard status.repairs.chunksCoded > 0,
            let obstacle = try await cluster.spaceObstacle(in: layout, codedBytes: 0)
        else { return }
        throw CommandError.failed("with three copies, " + obstacle, code: .refused)
    }
}
