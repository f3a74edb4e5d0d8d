/// Help that several commands share: `holdfast help TOPIC`. Each text fits a screen.
struct HelpTopic: Sendable {
    let name: String
    let text: String

    static let all: [HelpTopic] = [
        .connection, .drives, .patterns, .resume, .json, .edge, .nodeSettings, .nodeCleaning,
        .nodeMembership, .masterKeys, .signers, .exitStatus,
    ]

    private static let connection = HelpTopic(
        name: "connection",
        text: """
            How commands such as put, get, ls, trash and link reach the cluster:

              --edges LIST         edges, comma-separated: http://host:port,
                                   https://host:port. If one fails, the next is used
              --key KEY            access key
              --secret-file FILE   a file whose first line is the secret of the access key.
                                   Or set HOLDFAST_SECRET; there is no option for it
              --ca FILE            certificate authorities for https edges, in PEM (those of
                                   the system)
              --jobs N             files, or parts of large files, to transfer at once,
                                   1 to 64 (4)
              --part-mib N         size of the parts of large files, 5 to 5120 (16, or more
                                   for files with over 10,000 parts)
              --config FILE        settings, one per line: name = value

            Each option can also be a variable: HOLDFAST_EDGES, HOLDFAST_KEY,
            HOLDFAST_PART_MIB and so on. Options override variables, and variables override
            the file. For a new cluster, holdfast init writes all of them: . DIR/env

            Without an access key, the commands use the session of holdfast login.

            """)

    private static let drives = HelpTopic(
        name: "drives",
        text: """
            A drive has the files of a user or a team. After holdfast login, paths begin
            with its name: ada/photos/a.jpg. A folder that others share with you has its id
            instead, which holdfast ls shows: bob:1k9x/plans. put, get, ls, cat, cp, mv, rm,
            stat and du work as on buckets. See also holdfast help trash, versions, share,
            team and audit. Links are URLs that need no account:

            holdfast link PATH                 prints a URL that opens a file or folder
            holdfast link PATH --list          shows the links to it (--json)
            holdfast link PATH --change ID     gives one of them the options that follow
            holdfast link PATH --revoke ID     revokes one of them

              --expires SPAN         how long the link is valid: 90s, 15m, 1h, 7d (until it
                                     is revoked)
              --password-file FILE   ask for the password in the first line of FILE
              --label TEXT           what the list shows with the link
              --downloads N          how often files can be downloaded, 1 to 1000
              --upload               visitors add files to the folder, and see nothing in it

            If an access key is set (HOLDFAST_KEY), all commands use it instead of the
            session. It opens the buckets and the drive of its owner. It also opens other
            drives if its owner, or a team of its owner, has a role on the whole drive:
            viewers read, and editors write. Only the session gives trash, share, team,
            audit, and links into drives.

            """)

    private static let patterns = HelpTopic(
        name: "patterns",
        text: """
            --include PATTERN and --exclude PATTERN select files, and can be repeated. The
            first pattern that matches a file decides. A file that matches none is included,
            unless there is an --include.

              *            any characters except /        **    any characters
              ?  [a-z]     one character except /         [!a]  one character except a
              {jpg,png}    one of these                   \\*    a literal star

            A pattern can match after any / of a path. With a leading / it must match from
            the folder that you named, and with a trailing / it matches only folders. **/
            also matches no folder at all. A pattern that matches a folder also matches
            everything in it.

              --exclude .git --exclude '*.o'             neither .git nor object files
              --include '*.jpg' --include '*.png'        pictures only
              --exclude /build --include '*.swift'       Swift files, except in build

            """)

    private static let resume = HelpTopic(
        name: "resume",
        text: """
            To resume a put or get that was interrupted by Ctrl-C, a crash or unreachable
            edges, repeat the same command.

            Files over 32 MiB are transferred in parts (--part-mib). put records its uploads
            in $XDG_STATE_HOME/holdfast/uploads (by default in ~/.local/state). The next run
            asks the cluster which parts it has, skips those with the same SHA-256 as the
            file, and sends the rest. If the file's size or time has changed, the upload
            starts again. The cluster deletes an upload 7 days after its last part.
            Drives need no record: the cluster finds an upload by the SHA-256 of its parts.

            get writes to .holdfast-….part next to the target, and records there which parts
            are complete. The next run fetches the rest if the object is still the same
            version. It verifies the checksum of the whole file before it renames it.

            For many small files, use --skip-same, which skips files with equal content.
            --skip-unchanged is faster: it reads no file that has the size and modification
            time of its object. Like rsync, it misses a change that keeps both.
            With --skip-same or --verify, it compares all files by content.

            """)

    private static let json = HelpTopic(
        name: "json",
        text: """
            With --json, every line of output is one JSON object. Existing names do not
            change; new ones may be added.

              ls       {"bucket", "created"}           without BUCKET; then, of others,
                       {"path", "name", "role", "sharedBy"}
                       {"folder"}                      keys that continue after a /
                       {"key", "sizeBytes", "lastModified", "etag"}
              versions {"key", "version", "isLatest", "isDeleted", "sizeBytes", …}
              stat     {"bucket", "key", "sizeBytes", "lastModified", "etag", "contentType",
                        "sha256", "checksums": {"crc64nvme": …}, "fields": {…}}
                       {"bucket", "created"}
              du       {"name", "objects", "sizeBytes"}: each folder, then the total
              status   {"address", "node": {…, as in /status}} or {"address", "error"}
              link     show: {"link": {"target", "expires", …}, "holds", "reason"}
                       PATH --list: {"id", "label", "created", "expires", "role", …}
              trash    {"id", "path", "isFolder", "sizeBytes", "deleted", "deletedBy"}
              share    {"user", "role", "path", "granted", "grantedBy"}
                       --with-me: {"id", "path", "name", "role", "shared", "sharedBy"}
              team     list: {"team", "created", "members"}; members: {"user", "role"}
              audit    {"time", "user", "action", "name", "id", "count", "address", …}
              key      list: {"key", "kind", "owner", "state"}; create: with "secret"

            Times are UTC (2026-01-31T12:00:00Z). Checksums are in Base64, except sha256,
            which is hexadecimal. Unknown values are left out. Errors go to standard error.

            """)

    private static let exitStatus = HelpTopic(
        name: "exit-status",
        text: """
            Exit statuses, for scripts. The numbers do not change.

                0  success
                1  failure
                2  the command line or the settings are wrong
                3  some of many files failed; each has a line on standard error
                4  not found
                5  no permission
                6  no edge answered; try again later
              130  interrupted by Ctrl-C; repeat a put or get to resume it

            """)

    private static let edge = HelpTopic(
        name: "edge",
        text: """
            Edge settings of holdfast node, with their defaults. Sizes are in MiB.

              --cache-mib MIB          memory for blocks of objects (128)
              --head-cache-mib MIB     memory for other facts about objects: current
                                       versions, small objects, missing names (32)
              --link-staleness SPAN    how long links may show cached objects while the edge
                                       cannot reach their group, 2s to 60s (5s)
              --largest-body-mib MIB   the largest object, or part of one, in one request
                                       (1048576, which is 1 TiB)
              --domains NAME,…         host names of the cluster: s3.example.com, and then
                                       also BUCKET.s3.example.com for each bucket
                                       (localhost). Not needed for addresses, or for names
                                       in the certificate of the HTTPS port
              --client-requests N      requests a second for each address and session (5000)
              --client-mib MIB         the same for what they send and receive (0: no limit)
              --client-connections N   open connections for each address other than loopback
                                       (1000). Use 0, no limit, behind a remote proxy
              --compression on|off     whether to compress new data when a sample shows that
                                       it pays (on). Existing data is readable either way

            """)

    private static let nodeSettings = HelpTopic(
        name: "node-settings",
        text: """
            Settings of holdfast node for disk space, Raft logs and repair, with their
            defaults. Sizes are in MiB.

              --reserve-mib MIB        free disk space that chunks leave to metadata and
                                       deletes (1024); at least the ballast plus 1.25 times
                                       --low-space-mib
              --low-space-mib MIB      free disk space below which writes of metadata fail
                                       with 507 (256)
              --ballast-mib MIB        disk space that is kept aside and freed at that
                                       point, so that deletes still work (128)
              --log-kept-entries N     log entries that each group keeps for slow or absent
                                       voters (100000)
              --log-kept-mib MIB       the same by size (64). A voter that needs older
                                       entries receives the whole state
              --snapshot-rate-mib MIB  how fast this node fetches such a state, per second
                                       (64)
              --names-kept N           changes that each group keeps for the caches of edges
                                       (65536). Edges that need older ones start again
              --store-patience SPAN    how long a store may be unreachable before its copies
                                       are made elsewhere (10m)
              --repair-rate-mib MIB    how fast this node makes missing copies, per second
                                       (64)

            """)

    private static let nodeCleaning = HelpTopic(
        name: "node-cleaning",
        text: """
            Settings of holdfast node for deleting unused chunks, with their defaults. SPAN
            is a time such as 90s, 15m, 6h or 7d.

              --deletion-grace SPAN          from the last reference to a chunk until its
                                             copies are deleted (6h)
              --full-disk-grace SPAN         the same while a disk is full, if shorter (15m)
              --upload-lifetime SPAN         how long a stored chunk may wait for its upload
                                             to be committed (5h)
              --orphan-grace SPAN            age at which a chunk that was never committed
                                             is deleted (6h); must be longer than
                                             --upload-lifetime
              --abandoned-upload-grace SPAN  how long an upload in parts may wait for its
                                             next part (7d)
              --sweep-period SPAN            how often a group looks for unused chunks (5s)
              --deletion-period SPAN         how often a store asks what to delete (5s)
              --orphan-period SPAN           how often a store looks for chunks that were
                                             never committed (10m)
              --audit-period SPAN            how often the references to chunks are audited
                                             (6h)

            """)

    private static let nodeMembership = HelpTopic(
        name: "node-membership", text: MembershipCommand.help)

    private static let masterKeys = HelpTopic(name: "master-keys", text: MasterKeyCommand.help)

    private static let signers = HelpTopic(name: "signers", text: KeyCommand.signerHelp)
}
