import Wire

/// Whether a write may use an item whose name differs from the path's in case or normalization.
///
/// `Makefile` and `makefile` are one name in a drive, but two to S3 and to `holdfast put`. Storing
/// the second would replace the first, and `docs/a` would be listed as `Docs/a`. Such clients are
/// refused instead. The command checks, so no race gets past that.
public enum Spelling: UInt8, WireMessage {
    case anyCase = 0
    case exact = 1
    /// Like `exact`, but a file with equal content may be replaced. That is how S3 clients rename,
    /// so the edge then gives the file the new spelling.
    case exactUnlessSameContent = 2
}
