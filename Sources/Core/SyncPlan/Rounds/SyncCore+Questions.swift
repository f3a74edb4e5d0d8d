import Primitives

// Asks the user what only they can decide, and carries out their answers.
//
// A question is committed before the status shows it, and an answer is matched with the stored
// questions before the round looks at the disk or the feed. So it covers nothing that the user
// can't have seen, even if it starts the agent.
extension SyncCore {
    /// Held deletions are asked about once no more have been found for this long, so that one
    /// `rm -r` is one question.
    private static let deletionPause = Duration.seconds(1)
    /// But ransomware may never pause.
    private static let maxQuestionDelay = Duration.seconds(30)

    /// Carries out the round's answers, and returns the stages for those that need its scan.
    mutating func takeAnswers(into effects: inout [SyncEffect]) -> [Stage] {
        let (trees, requests) = (self.trees, self.round.requests)
        effects += requests.uploads.map { .allowUpload(path: $0) }
        if requests.dismisses { trees.agenda.hiddenChanges = [] }
        if requests.comparesContents { trees.agenda.hiddenChanges.removeAll(where: \.isCorrupt) }
        var stages: [Stage] = []
        for question in trees.agenda.openQuestions {
            guard let answer = requests.answers[question.id] else { continue }
            switch (question.kind, answer) {
            case (.deletions, _): stages.append(.decide(deletions: question.items, answer))
            case (.move, _), (.replace, _): trees.answerMove(question, answer)
            case (.upload, .confirm): effects += question.paths.map { .allowUpload(path: $0) }
            case (.ignore, .confirm):
                trees.position.acceptedRules = nil
                effects.append(.acceptHidden)
            case (.trash, .confirm): effects.append(.waiveTrashLimit(for: question.items))
            case (.upload, .restore), (.ignore, .restore), (.trash, .restore): break
            }
        }
        return stages
    }

    /// Sends or undoes those of the held deletions whose items the scan hasn't found again.
    mutating func decide(
        _ ids: [EntryID], _ answer: Question.Answer, into effects: inout [SyncEffect]
    ) {
        let missing = self.deletions(among: ids)
        self.trees.deletionGuard.release(Set(ids))
        guard answer == .restore else { return missing.forEach(self.trees.approveDeletion) }
        let planner = self.planner(at: self.now)
        effects += missing.compactMap(planner.stepBeforeRestoring).map(SyncEffect.change)
        self.runNext([.restore(missing)])
    }

    /// Undoes deletions. One whose name is still taken stays held.
    mutating func restore(_ ids: [EntryID]) {
        let planner = self.planner(at: self.now)
        let blocked = Set(ids.filter { planner.stepBeforeRestoring($0) != nil })
        for id in ids where blocked.isDisjoint(with: self.trees.ancestry(of: id, on: .remote)) {
            self.trees.undoDeletion(id)
        }
        self.trees.deletionGuard.hold(ids.filter { self.trees[$0]?.awaitsApproval == true })
    }

    /// Replaces the questions after a plan. Returns when to ask about further held deletions.
    mutating func reviewQuestions() -> Instant? {
        let trees = self.trees
        var unasked = Set(trees.deletionGuard.held)
        var questions = trees.agenda.questions.compactMap { question -> Question? in
            guard question.kind == .deletions else { return nil }
            var question = question
            question.items = question.items.filter { unasked.remove($0) != nil }
            return question.items.isEmpty ? nil : question
        }
        self.schedule.unaskedSince = unasked.isEmpty ? nil : self.schedule.unaskedSince ?? self.now
        var due = self.schedule.unaskedSince.map { since in
            let isComplete = self.schedule.deletions.count == trees.deletionGuard.held.count
            let pause = (isComplete ? self.shares.lastDeletion : self.now) + Self.deletionPause
            return self.options.isContinuous ? min(pause, since + Self.maxQuestionDelay) : self.now
        }
        if due.map({ $0 <= self.now }) == true {
            questions.append(Question(.deletions, Array(unasked), in: trees))
            (self.schedule.unaskedSince, due) = (nil, nil)
        }
        trees.ask(questions + self.schedule.questions + self.questionsAboutProblems())
        return due
    }

    private func questionsAboutProblems() -> [Question] {
        var (uploads, ignored, trashed) = (Set<String>(), Set<String>(), [EntryID]())
        self.forEachProblem { id, path, error in
            switch error.code {
            case ItemError.noLongerIgnored.code: uploads.insert(path())
            case ItemError.newlyIgnored.code: ignored.insert(path())
            case ItemError.localTrashFull.code: trashed.append(id)
            default: break
            }
        }
        return [
            Question(.upload, [], paths: Array(uploads), in: self.trees),
            Question(.ignore, [], paths: Array(ignored), in: self.trees),
            Question(.trash, trashed, in: self.trees),
        ].filter { !$0.items.isEmpty || !$0.paths.isEmpty }
    }

    /// Tells the user that a file's content differs although nothing shows a write.
    func noteHiddenChange(at path: String, isCorrupt: Bool) {
        let others = self.trees.agenda.hiddenChanges.filter { $0.path != path }
        self.trees.agenda.hiddenChanges =
            others.suffix(Agenda.maxHiddenChanges - 1)
            + [HiddenChange(path: path, isCorrupt: isCorrupt)]
    }
}
