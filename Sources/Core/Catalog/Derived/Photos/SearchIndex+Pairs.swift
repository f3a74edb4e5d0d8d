import Primitives

extension SearchIndex {
    /// Further files keep their own tiles.
    private static let maxCompanions = 3

    /// What the files of one photo have in common. Names don't suffice, since cameras reuse them.
    private struct PairKey: Hashable {
        enum Evidence: Hashable {
            case identifier(UInt64)
            case time(MediaDate.Kind, Int64)
        }

        let folder: Int32
        let stem: UInt64
        let evidence: Evidence
    }

    /// Removes the raw files and videos that belong to a still, and returns them by that still.
    func takeCompanions(from files: inout [PhotoIndex.File], _ budget: inout ScanBudget)
        -> [ItemNumber: [ItemNumber]]
    {
        func number(_ file: PhotoIndex.File) -> ItemNumber {
            self.entries[Int(file.position)].number
        }
        let others = files.filter { !$0.isStill && self.entries[Int($0.position)].isPhoto }
        var stems: Set<UInt64> = []
        for file in others where budget.spend(Self.stepsPerPhoto) { stems.insert(file.stem) }
        var stills: [PairKey: (number: ItemNumber, pairID: UInt64)] = [:]
        for file in files where file.isStill && budget.spend(Self.stepsPerPhoto) {
            guard stems.contains(file.stem), budget.spend(2 * Self.stepsPerPhoto) else { continue }
            for key in self.pairKeys(of: file) {
                if let known = stills[key], known.number < number(file) { continue }
                stills[key] = (number(file), file.pairID)
            }
        }
        var companions: [ItemNumber: [ItemNumber]] = [:]
        var isTaken = [Bool](repeating: false, count: self.entries.count)
        for file in others where budget.spend(4 * Self.stepsPerPhoto) {
            guard let still = self.pairKeys(of: file).compactMap({ stills[$0] }).first,
                still.pairID == file.pairID || still.pairID == 0 || file.pairID == 0,
                companions[still.number, default: []].count < Self.maxCompanions
            else { continue }
            companions[still.number, default: []].append(number(file))
            isTaken[Int(file.position)] = true
        }
        files.removeAll { isTaken[Int($0.position)] }
        return companions
    }

    /// Returns the strongest evidence first.
    private func pairKeys(of file: PhotoIndex.File) -> [PairKey] {
        var evidence: [PairKey.Evidence] = file.pairID == 0 ? [] : [.identifier(file.pairID)]
        if let date = file.decoded, date.kind != .day {
            evidence.append(.time(date.kind, date.milliseconds))
        }
        let folder = self.entries[Int(file.position)].parent
        return evidence.map { PairKey(folder: folder, stem: file.stem, evidence: $0) }
    }
}
