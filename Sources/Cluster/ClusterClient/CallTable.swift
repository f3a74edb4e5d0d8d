import Catalog
import ChunkProtocol
import PeerTransport
import Primitives
import Wire

/// Who may make each call between nodes. Whatever the table doesn't list is refused.
///
/// `PeerRouter` checks the kind of every call and one-way message. A meta node also checks the
/// commands or the query in a call, and the call inside a forwarded one.
///
/// No row names the cache role, so a cache node can make no call at all. No row has the commands
/// that only a group's leader proposes, because they never cross the network.
package enum CallTable {
    private struct Row {
        /// A caller needs any one of these roles.
        let callers: NodeRoles
        var kinds: [UInt16] = []
        var commands: [any Command.Type] = []
        var queries: [any Query.Type] = []
    }

    private static var rows: [Row] {
        [
            // Joining the cluster, finding its leaders and checking its health.
            Row(
                callers: [.meta, .store, .edge, .operator],
                kinds: [
                    MetaCallKind.propose, MetaCallKind.query, MetaCallKind.clock,
                    MetaCallKind.probe, MetaCallKind.forward, StoreCallKind.status,
                    NodeCallKind.report, NodeCallKind.names,
                ],
                commands: [SetNodeAddress.self, SetNodeVersion.self],
                queries: [TablesQuery.self]),

            // Users' data, and its keys.
            Row(
                callers: [.meta, .edge, .operator],
                kinds: [
                    MetaCallKind.signingKey, MetaCallKind.checkSigV2, MetaCallKind.bucketKey,
                    MetaCallKind.signURL, MetaCallKind.generateBucketKey,
                    MetaCallKind.generateCredential, MetaCallKind.signIn, MetaCallKind.userCommand,
                    MetaCallKind.follow, MetaCallKind.readIndex, MetaCallKind.syncNotes,
                    MetaCallKind.proposeShared, MetaCallKind.testConfig, MetaCallKind.readPoint,
                ],
                commands: CommandTable.commands(proposedBy: .edge), queries: QueryTable.queries),

            Row(
                callers: .edge,
                kinds: [
                    StoreCallKind.putChunks, StoreCallKind.readChunks,
                    EdgeMessageKind.clientUsage.rawValue, EdgeMessageKind.passwordGuess.rawValue,
                    EdgeMessageKind.cacheReport.rawValue, MetaCallKind.forwardedApplication,
                    MetaCallKind.acmeCertificate,
                ],
                commands: [SetEdgePorts.self]),

            // Editing together.
            Row(callers: .edge, kinds: [MetaCallKind.relay]),

            // Single sign-on, for which a leader creates users and adds them to teams.
            Row(callers: .edge, kinds: [MetaCallKind.signOn]),
            Row(callers: .meta, commands: [CreateUser.self, ClaimEmail.self, SetTeamMember.self]),

            // Repair and garbage collection, which involve only chunk names and encrypted frames.
            Row(
                callers: .store,
                kinds: [
                    StoreCallKind.copyChunk, StoreCallKind.copyChunks, StoreCallKind.hasRecords,
                    MetaCallKind.storeWork, MetaCallKind.keptChunks,
                ],
                commands: [
                    ConfirmCopies.self, ConfirmDeletions.self, MarkChunksForDeletion.self,
                    ReportBadCopy.self,
                ],
                queries: [
                    ChunkStatesQuery.self, DeletionsQuery.self, HoldingsQuery.self,
                    PendingCopiesQuery.self,
                ]),

            // Replication, and the leaders' duties.
            Row(
                callers: .meta,
                kinds: [
                    MetaCallKind.raftMessages, MetaCallKind.raftHeartbeats, MetaCallKind.mayLeave,
                    MetaCallKind.snapshotManifest, MetaCallKind.snapshotPiece,
                    MetaCallKind.snapshotWanted, MetaCallKind.forwarded,
                    MetaCallKind.heldMasterKeys, EdgeMessageKind.resumeJobs.rawValue,
                    EdgeMessageKind.assignWork.rawValue, StoreCallKind.holdings,
                    MetaCallKind.groupSizes, MetaCallKind.history, MetaCallKind.rowPage,
                ],
                commands: CommandTable.commands(proposedBy: .metaNode)),

            // Backups, which read every row and every encrypted chunk.
            Row(
                callers: [.meta, .operator],
                kinds: [
                    MetaCallKind.view, MetaCallKind.configSecrets, StoreCallKind.copyChunk,
                    StoreCallKind.hasRecords,
                ],
                commands: [SetBackupHold.self, RecordBackup.self]),

            // Noticing that the cluster has gone back in time.
            Row(
                callers: .meta, kinds: [NodeCallKind.origin],
                commands: [MarkDrivesRestored.self, SetIndexBuild.self]),

            // Replacing the cluster secret.
            Row(callers: .meta, kinds: [NodeCallKind.secret]),
            Row(callers: .operator, kinds: [NodeCallKind.exposeSecret]),

            Row(callers: .operator, kinds: [StoreCallKind.scrub, StoreCallKind.throttle]),
            Row(callers: .operator, kinds: [MetaCallKind.dismissReplica, NodeCallKind.denials]),
            Row(callers: .operator, commands: CommandTable.commands(proposedBy: .operator)),
            // Restoring a backup.
            Row(
                callers: .operator, kinds: [StoreCallKind.putChunks],
                commands: [ClearImport.self, ImportRows.self, AdoptSlots.self]),
        ]
    }

    private static let callersByKind = Self.index { $0.kinds }
    private static let callersByCommand = Self.index { $0.commands.map { $0.rules.tag } }
    private static let callersByQuery = Self.index { $0.queries.map { $0.rules.tag } }

    private static func index<Key: Hashable>(_ keys: (Row) -> [Key]) -> [Key: NodeRoles] {
        Dictionary(Self.rows.flatMap { row in keys(row).map { ($0, row.callers) } }) {
            $0.union($1)
        }
    }

    /// The listed kinds of calls and one-way messages, sorted.
    package static var kinds: [UInt16] { Self.callersByKind.keys.sorted() }

    /// Returns whether `caller` may send a call or one-way message of this kind.
    package static func allows(kind: UInt16, from caller: Caller) -> Bool {
        caller.hasAny(of: Self.callersByKind[kind])
    }

    /// Returns whether `caller` may run a query.
    package static func allows(query: QueryRules, from caller: Caller) -> Bool {
        caller.hasAny(of: Self.callersByQuery[query.tag])
    }

    /// Returns whether `caller` may propose an encoded `CatalogCommand`.
    ///
    /// - Throws: `FormatError` if the command names the node that proposes it, but is malformed.
    package static func allows(command: [UInt8], from caller: Caller) throws(FormatError) -> Bool {
        let (tag, isBare) = CatalogCommand.peek(command)
        guard caller.hasAny(of: Self.callersByCommand[tag]) else { return false }
        // Command streams have no owner. With an edge's stream and sequence number, any command
        // would return the stored outcome of the edge's command, or take its place. And with audit
        // entries, it would write to any drive's log.
        if !isBare, !caller.hasAny(of: Self.callersByCommand[OpenCommandStream.rules.tag]) {
            return false
        }
        // Only a node that reads chunks for users may report the copies of others.
        if tag == ReportBadCopy.rules.tag, !caller.hasAny(of: [.meta, .edge, .operator]) {
            let report = try CatalogCommand(decoding: command).operation.command as? ReportBadCopy
            return report?.node == caller.node
        }
        switch try CatalogCommand.proposer(ofEncoded: command) {
        case .node(let node): return node == caller.node
        case .leader: return false
        case .edge, .metaNode, .operator: return true
        }
    }
}

extension NodeRoles {
    /// The holder of the certificate authority. No record or certificate has this role.
    fileprivate static let `operator` = NodeRoles(rawValue: 0x80)
}

extension Caller {
    fileprivate func hasAny(of roles: NodeRoles?) -> Bool {
        let held = self.node == CommandProposer.operatorNode ? .operator : self.roles
        return !held.isDisjoint(with: roles ?? [])
    }
}

extension PeerReply {
    /// Returns the refusal of a call that `CallTable` doesn't allow.
    package static func forbidden(to caller: Caller) -> PeerReply {
        .refused(
            code: MetaCallRefusal.forbidden,
            message: "node \(caller.node) is not allowed to make this call")
    }
}
