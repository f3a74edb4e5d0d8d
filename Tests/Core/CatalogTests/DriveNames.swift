import Catalog

let ada = user("ada")

func user(_ text: String) -> UserName { unwrap(UserName(text)) }
func name(_ text: String) -> ItemName { unwrap(ItemName(text)) }

/// Parses a path such as `a/b`.
func path(_ text: String, from start: ItemNumber = .root) -> ItemPath {
    ItemPath(from: start, text.split(separator: "/").map { name(String($0)) })
}
