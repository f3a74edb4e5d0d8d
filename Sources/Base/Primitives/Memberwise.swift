/// Derives a struct's memberwise initializer, as Swift does, but with `package` access if all
/// stored properties have it.
@attached(member, names: named(init))
package macro Memberwise() = #externalMacro(module: "Macros", type: "DerivingMacro")

/// Sets a property's argument label in a derived initializer. `"_"` removes it.
@attached(peer)
package macro Label(_ label: StaticString) = #externalMacro(module: "Macros", type: "MarkerMacro")
