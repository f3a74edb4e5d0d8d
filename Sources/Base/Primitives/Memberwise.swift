/// Derives a struct's memberwise initializer, as Swift does, but with `public` access if all
/// stored properties have it.
@attached(member, names: named(init))
public macro Memberwise() = #externalMacro(module: "Macros", type: "DerivingMacro")

/// Sets a property's argument label in a derived initializer. `"_"` removes it.
@attached(peer)
public macro Label(_ label: StaticString) = #externalMacro(module: "Macros", type: "MarkerMacro")
