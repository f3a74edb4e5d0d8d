import Catalog
import Formats
import HTTPSyntax

/// Writes the selected properties of items. It looks up each name and builds its tags only once,
/// since a listing repeats them for thousands of items.
package struct PropertyPlan {
    /// One selected property. It is a class, so that the loop over the steps copies nothing.
    private final class Step {
        let name: XMLName
        let tags: XMLWriter.Tags
        /// See `LiveProperty.value`. It is `nil` for a dead property.
        let value: ((ItemView) -> DAVProperty.Value?)?
        /// Whether the client has named it, so that an item which lacks it says so.
        let isNamed: Bool

        init(_ name: XMLName, _ live: LiveProperty?, isNamed: Bool) {
            self.name = name
            self.tags = live?.tags ?? DAVProperty.tags(of: name)
            self.value = live?.value
            self.isNamed = isNamed
        }
    }

    private let steps: [Step]
    /// Whether all dead properties are selected.
    private let hasDead: Bool
    private let hasValues: Bool
    private let isMinimal: Bool

    /// - Parameter isMinimal: Whether to omit what an item lacks, as in RFC 8144 §2.1.
    package init(_ selection: PropertySelection, isMinimal: Bool = false) {
        func step(_ live: LiveProperty) -> Step { Step(live.name, live, isNamed: false) }
        func step(named name: XMLName) -> Step {
            Step(name, LiveProperty.named(name), isNamed: true)
        }
        switch selection {
        case .named(let names): (self.steps, self.hasDead) = (names.map(step(named:)), false)
        case .all(let names):
            let others = names.filter { LiveProperty.named($0)?.isInAllprop != true }
            self.steps = LiveProperty.inAllprop.map(step) + others.map(step(named:))
            self.hasDead = true
        case .names: (self.steps, self.hasDead) = (LiveProperty.all.map(step), true)
        }
        (self.hasValues, self.isMinimal) = (selection != .names, isMinimal)
    }

    /// Adds an item to the response.
    package func describe(_ view: ItemView, at href: String, in response: inout MultiStatus) {
        response.add(count: 1) { _, xml in self.write(view, to: &xml) { $0.text(href) } }
    }

    /// Writes an item's `response` element, with its properties in the requested order.
    func write(_ view: ItemView, to xml: inout XMLWriter, href: (inout XMLWriter) -> Void) {
        let dead = DeadProperties(of: view.item).all
        let deadByName =
            dead.isEmpty ? [:] : Dictionary(dead.map { ($0.fullName, $0) }) { first, _ in first }
        var response = ResponseWriter(&xml, href: href)
        var missing: [XMLWriter.Tags] = []
        for step in self.steps {
            if let value = step.value?(view) {
                response.beginProperty(.ok, &xml)
                (self.hasValues ? value : .text("")).write(step.tags, to: &xml)
            } else if let element = deadByName[step.name], step.isNamed {
                guard !self.hasDead else { continue }
                response.beginProperty(.ok, &xml)
                DAVProperty(dead: element).write(to: &xml)
            } else if step.isNamed, !self.isMinimal {
                missing.append(step.tags)
            }
        }
        for element in self.hasDead ? dead : [] {
            response.beginProperty(.ok, &xml)
            (self.hasValues ? DAVProperty(dead: element) : DAVProperty(element.fullName))
                .write(to: &xml)
        }
        for tags in missing {
            response.beginProperty(.notFound, &xml)
            xml.element(tags) { _ in }
        }
        response.end(&xml)
    }
}
