import APITesting
import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

extension AccessWorkload {
    /// Attempts one change. Guests try those that they have no permission for, too.
    func change(through machine: SimulatedNode) async {
        let guest = self.pickGuest()
        let actor = self.random.chance(0.6) ? self.admin : guest
        switch self.random.below(20) {
        case 0..<6: await self.changeGrant(as: actor, through: machine)
        case 6..<9: await self.changeTeam(of: guest, through: machine)
        case 9: await self.changeAccount(of: guest, through: machine)
        case 10: await self.replaceSession(guest, through: machine)
        case 11: await self.move(through: machine)
        case 12: await self.deleteOrRestore(as: actor, through: machine)
        case 13..<15: await self.write(self.pick(self.files), as: guest, through: machine)
        case 15..<18: await self.changeLink(as: self.pick([actor, guest]), through: machine)
        default: await self.signURL(as: guest, through: machine)
        }
    }

    private func changeGrant(as actor: Session, through machine: SimulatedNode) async {
        // Users may give up their own grant without being managers, so those are left out.
        let all = self.checker.items.flatMap { item in
            (Self.guests + Self.teams).filter { $0 != actor.user.name }.compactMap { name in
                item.grants[name].map { (item: item, name: name, grant: $0) }
            }
        }
        let held = all.filter { $0.grant.latest != nil }
        let revokes = self.random.below(6) < held.count
        let (item, name, _) = self.pick(revokes ? held : all)
        let role = revokes ? nil : self.pick(DriveRole.allCases + [.manager])
        await self.grant(role, on: item, to: name, as: actor, through: machine)
    }

    private func grant(
        _ role: DriveRole?, on item: Item, to name: String, as actor: Session,
        through machine: SimulatedNode
    ) async {
        guard let grant = item.grants[name] else { return }
        let revokes = role == nil
        let request = self.request(
            actor, revokes ? "DELETE" : "POST",
            "/v1/files/\(item.id)/grants" + (revokes ? "/\(name)" : ""),
            role.map { ["username": .text(name), "role": .text("\($0)")] }
        ) {
            $0.has(actor.user, .manager, on: item)
                & ($0.isPresent(item) | (revokes ? .maybe : .never))
        }
        await self.checker.write(role, to: grant, request, through: machine)
    }

    private func changeTeam(of guest: Session, through machine: SimulatedNode) async {
        let team = self.pick(guest.user.teams)
        let role = team.role.latest == nil ? self.pick([DriveRole.viewer, .editor]) : nil
        // No guest manages a team, but members may leave. The administrator needs a recent sign-in,
        // which a jump of the clock can end.
        let isAdmin = role == nil || self.random.chance(0.8)
        let request = self.request(
            isAdmin ? self.admin : guest, role == nil ? "DELETE" : "PUT",
            "/v1/teams/\(team.name)/members/\(guest.user.name)",
            role.map { ["role": .text("\($0)")] }
        ) { _ in isAdmin ? .maybe : .never }
        await self.checker.write(role, to: team.role, request, through: machine)
    }

    /// Enables the user who is disabled, or else disables the guest.
    private func changeAccount(of guest: Session, through machine: SimulatedNode) async {
        let user = (self.sessions.first { $0.user.isDisabled.latest } ?? guest).user
        let disables = !user.isDisabled.latest
        // It needs a recent sign-in, which a jump of the clock can end.
        let request = self.request(
            self.admin, "PATCH", "/v1/users/\(user.name)", ["disabled": .bool(disables)]
        ) { _ in .maybe }
        await self.checker.write(disables, to: user.isDisabled, request, through: machine)
    }

    private func replaceSession(_ old: Session, through machine: SimulatedNode) async {
        let signIn = Request(
            client: old.client.anonymous, method: "POST", target: "/v1/sessions",
            body: #"{"username":"\#(old.user.name)","password":"\#(APIClient.password)"}"#
        ) { $0.isEnabled(old.user) }
        guard let response = await self.checker.read(signIn, through: machine) else { return }
        var client = old.client
        client.token = response.document?["token"]?.text ?? ""
        self.sessions.append(Session(user: old.user, client: client))
        let signOut = self.request(old, "DELETE", "/v1/sessions/current")
        await self.checker.write(true, to: old.isRevoked, signOut, through: machine)
    }

    /// Moves the subfolder or a file to a folder that can never be below it.
    private func move(through machine: SimulatedNode) async {
        let item = self.pick(Array(self.checker.items.dropFirst(3)))
        let folder = self.pick(Array(self.folders.prefix(3)))
        guard let parent = item.parent else { return }
        let request = self.request(
            self.admin, "PATCH", "/v1/files/\(item.id)", ["parent_id": .text(folder.id)]
        ) { $0.isPresent(item) }
        await self.checker.write(folder, to: parent, request, through: machine)
    }

    /// Only the subfolder goes to the trash, so a restored item's parent is always present.
    private func deleteOrRestore(as actor: Session, through machine: SimulatedNode) async {
        let item = self.folders[3]
        let deletes = !item.isDeleted.latest
        let request =
            deletes
            ? self.request(actor, "DELETE", "/v1/files/\(item.id)") { model in
                let isEditor = item.parent?.holds(since: model.since) {
                    model.has(actor.user, .editor, on: $0)
                }
                return (isEditor ?? .never) & (model.isPresent(item) | .maybe)
            }
            : self.request(self.admin, "POST", "/v1/trash/\(item.id)/restore") {
                item.isDeleted.equals(true, since: $0.since) | .maybe
            }
        await self.checker.write(deletes, to: item.isDeleted, request, through: machine)
        guard deletes else { return }
        // A new grant must not reveal what is in the trash.
        let (guest, root) = (self.pickGuest(), self.folders[0])
        guard let grant = root.grants[guest.user.name], grant.latest == nil else { return }
        do { try await self.pause(.milliseconds(10)) } catch { return }
        for role in [DriveRole.viewer, nil] {
            await self.grant(role, on: root, to: guest.user.name, as: self.admin, through: machine)
            await self.describe(item, as: guest, through: machine)
        }
    }

    @discardableResult
    func write(_ file: Item, as actor: Session, through machine: SimulatedNode) async -> Bool {
        guard let content = file.content else { return false }
        self.writeCount += 1
        let (text, url) = (Self.content(100 + self.writeCount), "/v1/content/\(file.id)")
        // The text editor's save needs the current ETag, so it may lose a race.
        let old =
            self.random.chance(0.4)
            ? await self.admin.client.send("GET", url, through: machine) : nil
        let etag = old?.headers.text("etag")
        let save = APIClient.saveTarget(of: text.bytes, to: file.id, keepsVersion: true)
        var request = self.request(actor, "PUT", etag == nil ? url : save, text) {
            $0.allows(actor.user, .editor, on: file) & (etag == nil ? .always : .maybe)
        }
        if let etag { request.headers = [("If-Match", etag)] }
        self.record(request.body, in: file)
        return await self.checker.write(request.body, to: content, request, through: machine) != nil
    }

    private func changeLink(as actor: Session, through machine: SimulatedNode) async {
        let active = self.links.filter { $0.id != nil && !$0.isRevoked.latest }
        if self.random.below(3) < active.count, let link = self.random.pick(active) {
            let request = self.request(
                self.admin, "DELETE", "/v1/files/\(link.file.id)/links/\(link.id ?? "")"
            ) { ($0.isPresent(link.file) & link.isRevoked.equals(false, since: $0.since)) | .maybe }
            await self.checker.write(true, to: link.isRevoked, request, through: machine)
            return
        }
        let file = self.pick(self.files)
        let request = self.request(actor, "POST", "/v1/files/\(file.id)/links", [:]) {
            $0.allows(actor.user, .manager, on: file)
        }
        guard let link = await self.checker.read(request, through: machine)?.document else {
            return
        }
        self.links.append(
            CreatedLink(
                target: link["path"]?.text ?? "", file: file, creator: actor, id: link["id"]?.text)
        )
    }

    private func signURL(as guest: Session, through machine: SimulatedNode) async {
        let (file, began) = (self.pick(self.files), self.checker.now)
        let request = self.request(
            guest, "POST", "/v1/download-urls",
            ["files": [["id": .text(file.id)]], "expires_in": .integer(86_400)])
        var target: String?
        await self.checker.read(request, through: machine) { response, model in
            guard case .array(let files) = response.document?["files"] else { return false }
            // Each file has its own status, and one of 500 or more says nothing about permissions.
            if files.first?["problem"]?["status"]?.integer(as: Int.self) ?? 0 >= 500 { return true }
            target = files.first?["origin_url"]?.text.map {
                "/" + $0.splitBytes(separator: "/", maxSplits: 2).suffix(1).joined()
            }
            return model.allows(guest.user, .viewer, on: file) != Certainty(target == nil)
        }
        guard let target, let content = file.content?.candidates(since: began) else { return }
        self.links.append(
            CreatedLink(
                target: target, file: file, creator: guest, id: nil,
                signed: (content.map(\.value), began)))
    }
}
