import Primitives
import Wire

/// The outcome of a command, usually an enum nested in the command's type.
///
/// An outcome is encoded as a tag followed by its fields. Command streams store outcomes, so tags
/// never change. Equivalent outcomes have the same tag and name in every command. An enum without
/// associated values uses its tags as raw values.
public protocol CommandOutcome: WireMessage, Equatable {}
