/// A bounded queue that serves its clients round-robin, so that one can't starve the others.
package struct FairQueue<Client: Equatable, Element> {
    /// The clients in the order of their next turn. Each has at least one element.
    private var clients: [(client: Client, elements: [Element])] = []
    private let maxCount: Int

    package init(maxCount: Int) { self.maxCount = maxCount }

    /// Adds an element.
    ///
    /// - Returns: If the queue was full, the element that it dropped: the newest one of the client
    ///   that has the most. That may be `element` itself.
    package mutating func append(_ element: Element, of client: Client) -> Element? {
        let own = self.clients.firstIndex { $0.client == client } ?? self.clients.count
        if own == self.clients.count { self.clients.append((client, [])) }
        self.clients[own].elements.append(element)
        let counts = self.clients.map(\.elements.count)
        guard counts.reduce(0, +) > self.maxCount else { return nil }
        let longest = counts.indices.reduce(own) { counts[$1] > counts[$0] ? $1 : $0 }
        let dropped = self.clients[longest].elements.removeLast()
        if self.clients[longest].elements.isEmpty { self.clients.remove(at: longest) }
        return dropped
    }

    /// Removes and returns the oldest element of the client whose turn it is.
    package mutating func popFirst() -> Element? {
        guard !self.clients.isEmpty else { return nil }
        var next = self.clients.removeFirst()
        let element = next.elements.removeFirst()
        if !next.elements.isEmpty { self.clients.append(next) }
        return element
    }
}

extension FairQueue: Sendable where Client: Sendable, Element: Sendable {}
