import Catalog
import Primitives

let ada = user("ada")

func user(_ text: String) -> UserName { unwrap(UserName(text)) }
func name(_ text: String) -> ItemName { unwrap(ItemName(text)) }

/// `a/b` is `b` in the folder `a`.
func path(_ text: String, from start: ItemNumber = .root) -> ItemPath {
    ItemPath(from: start, text.split(separator: "/").map { name(String($0)) })
}
