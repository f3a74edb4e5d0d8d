/// The format of a node's data directory as a whole.
public enum DirectoryFormat {
    /// The end of the directory's `node` file.
    public static let suffix = " format 1"

    /// Returns the error message for a directory in another format.
    public static func refusal(of directory: String) -> String {
        "\(directory) has a format that this release can't read, and was left unchanged; use the "
            + "release that wrote it, whose 'holdfast export' gets the files out"
    }
}
