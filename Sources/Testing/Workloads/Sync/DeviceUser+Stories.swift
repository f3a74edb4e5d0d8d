import IORuntime
import Primitives
import SimulatedRuntime

// Sequences of ordinary actions that are dangerous together, and that chance would rarely produce.
// Each works on whatever the folder has, but prefers what `createFixtures` has put there.
extension DeviceUser {
    enum Story {
        /// Gives each file of a folder the name of the next, as a chain or a cycle.
        case renumber
        /// Moves a folder into a share, often with a deletion in it, and a mass deletion elsewhere.
        case share
        /// Deletes even more between reading a question about deletions and answering it.
        case deleteTwice
        /// Creates and deletes a dozen files, one at a time.
        case passThrough
        case createAlbum
    }

    /// The file that the top folder's rules ignore if `SyncScenario.hasIgnoredFile`.
    static let ignoredFile = Array(".env".utf8)
    /// The folder that the first device excludes if `SyncScenario.hasExclusion`.
    static let excludedFolder = "trip/diary"
    /// The folder that is large enough for a mass deletion.
    static let largeFolder = "photos"

    /// Creates the folders that the stories prefer, each as a step of its own.
    func createFixtures() {
        var folders: [(name: String, files: [String])] = []
        if self.scenario.hasAlbums {
            folders += [
                ("album", Self.photos(3)), ("trip", ["passport", "plan"]),
                (Self.largeFolder, Self.photos(18)),
            ]
        }
        if self.scenario.hasIgnoredFile {
            folders.append(("project", ["main", Self.text(Self.ignoredFile)]))
            self.summarize("ignores \(Self.text(Self.ignoredFile))") { tree throws(FileError) in
                try self.write(
                    self.model.nextHeader + Self.ignoredFile, to: Self.ignoreFile, in: tree)
                try tree.sync([Self.ignoreFile])
            }
        }
        for (name, files) in folders where self.begin("\(self.machine.name)-\(name)") {
            self.createFolder(Array(name.utf8), with: files)
        }
    }

    /// - Parameter readStatus: Has the user read the agent's questions without answering them.
    func play(_ story: Story, readStatus: () -> Void) async throws {
        self.finish()
        switch story {
        case .renumber: try await self.renumber()
        case .share: self.moveIntoShare()
        case .deleteTwice:
            guard let itemCount = self.deleteMost() else { return }
            try await self.wait(.seconds(3))
            readStatus()
            let folder = self.uniqueName()
            self.createFolder(folder, with: Self.photos(itemCount + 6))
            try await self.wait(.seconds(3))
            self.deleteFolder(folder)
            try await self.wait(self.random.duration(in: .zero...(.seconds(2))))
        case .passThrough:
            for _ in 0..<12 {
                let path = self.uniqueName()
                self.change { tree throws(FileError) in
                    try self.write(self.model.nextHeader, to: path, in: tree)
                }
                try await self.wait(.milliseconds(600))
                self.change { tree throws(FileError) in
                    if let status = try tree.status(path) {
                        try self.delete((path, status), in: tree)
                    }
                }
            }
        case .createAlbum:
            self.createFolder(self.uniqueName(), with: Self.photos(2 + self.random.below(12)))
        }
    }

    private func renumber() async throws {
        var paths: [[UInt8]] = []
        self.change { tree throws(FileError) in
            let files = try self.movableEntries(in: tree).filter { $0.status.kind == .file }
            let folders = Dictionary(grouping: files.map(\.path)) { Self.split($0).parent }
                .filter { $0.value.count > 1 }
            guard let folder = self.choose(Array(folders.keys), preferring: "album/") else {
                return
            }
            paths = (folders[folder] ?? []).prefix(4) + [folder + self.uniqueName()]
        }
        var moves = Array(zip(paths, paths.dropFirst()).reversed())
        if self.random.chance(0.4), let first = paths.first, let last = paths.last {
            moves.append((last, first))
        }
        let isQuick = self.random.chance(0.6)
        for (from, to) in moves {
            self.change { tree throws(FileError) in try self.move(from, to: to, in: tree) }
            if !isQuick { try await self.wait(self.random.duration(in: .zero...(.seconds(3)))) }
        }
    }

    private func moveIntoShare() {
        self.change { tree throws(FileError) in
            let shares = try self.entries(in: tree).filter(Self.isFixed).map(\.path)
            let entries = try self.movableEntries(in: tree)
            let folders = entries.filter { $0.status.kind == .directory }.map(\.path)
            let favorite = self.scenario.hasIgnoredFile ? "project" : "trip"
            guard let folder = self.choose(folders, preferring: favorite),
                let target = self.choose(shares.isEmpty ? folders : shares, by: { $0 })
            else { return }
            let files = entries.filter {
                $0.status.kind == .file && $0.path.starts(with: folder + [Self.slash])
            }
            if let file = self.choose(files, by: \.path), self.random.chance(0.7) {
                try self.delete(file, in: tree)
            }
            try self.move(folder, to: target + [Self.slash] + Self.split(folder).name, in: tree)
        }
        if self.random.chance(0.8) { self.deleteMost() }
    }

    /// Deletes the largest folders until that is a mass deletion, if there are enough.
    ///
    /// - Returns: The number of items before, or `nil` if nothing was deleted.
    @discardableResult
    private func deleteMost() -> Int? {
        var (itemCount, folders) = (0, [(path: [UInt8], size: Int)]())
        self.change { tree throws(FileError) in
            let entries = try self.entries(in: tree)
            itemCount = entries.count
            folders = entries.filter {
                $0.status.kind == .directory && !$0.path.contains(Self.slash) && !Self.isFixed($0)
            }.map { folder in
                (
                    folder.path,
                    1 + entries.count { $0.path.starts(with: folder.path + [Self.slash]) }
                )
            }.sorted { $0.size > $1.size }
        }
        var deletedCount = 0
        for (index, folder) in folders.enumerated() {
            deletedCount += folder.size
            guard deletedCount >= LossHistory.minItems, 2 * deletedCount > itemCount + 2 else {
                continue
            }
            for folder in folders[...index] { self.deleteFolder(folder.path) }
            return itemCount
        }
        return nil
    }

    private func createFolder(_ folder: [UInt8], with files: [String]) {
        let list = files.count > 3 ? "\(files.count) files" : files.joined(separator: ", ")
        self.summarize("creates \(Self.text(folder)) with \(list)") { tree throws(FileError) in
            self.model.type(Self.text(folder))
            try tree.createFolder(folder)
            for name in files {
                let (path, content) = (folder + [Self.slash] + name.utf8, self.model.nextHeader)
                self.model.type(name)
                try self.write(content, to: path, in: tree)
                try tree.sync([path])
                guard Array(name.utf8) == Self.ignoredFile else { continue }
                self.model.ignoredEdits.insert(self.model.record(content))
            }
        }
    }

    private func deleteFolder(_ folder: [UInt8]) {
        self.summarize("deletes \(Self.text(folder)) and all in it") { tree throws(FileError) in
            for entry in try self.movableEntries(in: tree).reversed()
            where (entry.path + [Self.slash]).starts(with: folder + [Self.slash]) {
                try self.delete(entry, in: tree)
            }
        }
    }

    /// Makes a change that is one line of the story.
    private func summarize(_ text: String, _ body: (SimulatedFolderTree) throws(FileError) -> Void)
    {
        self.change { tree throws(FileError) in
            self.note(text)
            self.isQuiet = true
            defer { self.isQuiet = false }
            try body(tree)
        }
    }

    private func choose(_ paths: [[UInt8]], preferring favorite: String) -> [UInt8]? {
        let (other, favorite) = (self.choose(paths, by: { $0 }), Array(favorite.utf8))
        return self.random.chance(0.8) && paths.contains(favorite) ? favorite : other
    }

    private func wait(_ duration: Duration) async throws {
        try await self.simulator.loop.sleep(for: duration)
    }

    private static func photos(_ count: Int) -> [String] { (0..<count).map { "\($0).jpg" } }
}
