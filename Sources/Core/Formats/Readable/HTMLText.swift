import Primitives

/// Reduces HTML to the text that a reader sees, with a line for each block.
enum HTMLText {
    private static let maxNameBytes = 10
    private static let blocks = Self.names(
        """
        address article aside blockquote br caption dd div dt figcaption footer h1 h2 h3 h4 h5 h6 \
        header hr li main nav ol option p pre section table title tr ul
        """)
    private static let cells = Self.names("td th img")
    private static let unseen = Self.names("script style xml")

    /// The characters of HTML 4 that occur in prose. Each row names consecutive code points.
    private static let entities: [ArraySlice<UInt8>: UInt32] = {
        let greek = """
            Alpha Beta Gamma Delta Epsilon Zeta Eta Theta Iota Kappa Lambda Mu Nu Xi Omicron Pi \
            Rho Sigmaf Sigma Tau Upsilon Phi Chi Psi Omega
            """
        let latin = """
            nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg \
            plusmn sup2 sup3 acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 \
            iquest Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml \
            Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash \
            Ugrave Uacute Ucirc Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring \
            aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml eth ntilde ograve \
            oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml
            """
        let rows: [(UInt32, String)] = [
            (0x22, "quot"), (0x26, "amp apos"), (0x3c, "lt equals gt"), (0xa0, latin),
            (0x152, "OElig oelig"), (0x160, "Scaron scaron"), (0x178, "Yuml"), (0x391, greek),
            (0x3b1, greek.lowercased()), (0x2002, "ensp emsp"), (0x2009, "thinsp"),
            (0x200c, "zwnj zwj lrm rlm"), (0x2013, "ndash mdash"), (0x2018, "lsquo rsquo sbquo"),
            (0x201c, "ldquo rdquo bdquo"), (0x2022, "bull"), (0x2026, "hellip"),
            (0x2039, "lsaquo rsaquo"), (0x20ac, "euro"), (0x2122, "trade"),
            (0x2190, "larr uarr rarr"),
        ]
        var entities: [ArraySlice<UInt8>: UInt32] = [:]
        for (first, names) in rows {
            for (value, name) in zip(first..., Array(names.utf8).split(separator: 0x20)) {
                entities[name] = value
            }
        }
        return entities
    }()

    /// What the numbers 128 to 159 stand for: not controls, but the characters of Windows-1252.
    private static let windows1252: [[UInt8]] = (UInt8(0x80)..<0xa0).map {
        PlainText.utf8(of: [$0], isComplete: true, charset: "windows-1252") ?? []
    }

    /// Converts valid UTF-8 to valid UTF-8.
    static func text(of html: [UInt8]) -> [UInt8] {
        var (rest, text, isPreformatted) = (html[...], [UInt8](), false)
        func separate(by byte: UInt8) {
            if text.last == 0x20 { text.removeLast() }
            let isRedundant = byte == 0x20 ? text.last == 0x0a : text.suffix(2) == [0x0a, 0x0a]
            if !text.isEmpty, !isRedundant { text.append(byte) }
        }
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "<"), let tag = Self.popTag(from: &rest) {
                if tag.name.elementsEqual("pre".utf8) { isPreformatted = !tag.isEnd }
                if Self.cells.contains(tag.name) { separate(by: 0x20) }
                let addsBlank =
                    tag.name.elementsEqual("br".utf8) || tag.name.elementsEqual("p".utf8)
                if Self.blocks.contains(tag.name), addsBlank || text.last != 0x0a {
                    separate(by: 0x0a)
                }
            } else if byte == UInt8(ascii: "&"), let character = Self.popEntity(from: &rest) {
                if character == [0x20] { separate(by: 0x20) } else { text += character }
            } else if byte <= 0x20, !isPreformatted {
                separate(by: 0x20)
            } else {
                text.append(byte)
            }
        }
        return text
    }

    /// Removes the tag or comment that follows a `<`, and also the content of an unseen element.
    private static func popTag(from rest: inout ArraySlice<UInt8>) -> (
        name: ArraySlice<UInt8>, isEnd: Bool
    )? {
        // Any other `<` is text, as in "a < b".
        guard let first = rest.first, Self.isLetter(first) || "/!?".utf8.contains(first) else {
            return nil
        }
        func skip(to end: [UInt8]) {
            while let byte = rest.first,
                byte != end[0] || !rest.prefix(end.count).lowercased.elementsEqual(end)
            {
                rest.removeFirst()
            }
        }
        if rest.starts(with: "!--".utf8) { skip(to: Array("-->".utf8)) }
        let isEnd = first == UInt8(ascii: "/")
        let name = rest.dropFirst(isEnd ? 1 : 0).prefix(Self.maxNameBytes + 1)
            .prefix { $0 > 0x20 && $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: ">") }.lowercased
        var previous: UInt8 = 0
        while let byte = rest.popFirst(), byte != UInt8(ascii: ">") {
            // A quoted attribute value may contain `>`, which doesn't end the tag.
            if previous == UInt8(ascii: "="), "\"'".utf8.contains(byte) {
                rest = rest.drop { $0 != byte }.dropFirst()
            }
            if byte > 0x20 { previous = byte }
        }
        // An element that closes itself has no end tag, so skipping would drop the rest.
        if !isEnd, previous != UInt8(ascii: "/"), Self.unseen.contains(name) {
            skip(to: Array("</".utf8) + name)
        }
        return (name, isEnd)
    }

    /// Removes the character reference that follows an `&`, and returns its UTF-8.
    private static func popEntity(from rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        let name = rest.prefix(Self.maxNameBytes).prefix {
            Self.isLetter($0) || Hex.digit($0) != nil || $0 == UInt8(ascii: "#")
        }
        var value = Self.entities[name]
        if name.first == UInt8(ascii: "#") {
            let isHex = name.dropFirst().lowercased.first == UInt8(ascii: "x")
            value = UInt32(String(repairing: name.dropFirst(isHex ? 2 : 1)), radix: isHex ? 16 : 10)
        }
        guard let value, let scalar = Unicode.Scalar(value) else { return nil }
        rest = rest.dropFirst(name.count)
        if rest.first == UInt8(ascii: ";") { rest.removeFirst() }
        switch value {
        case ...0x20, 0xa0: return [0x20]
        case 0x80..<0xa0: return Self.windows1252[Int(value) - 0x80]
        // A soft hyphen would divide its word.
        case 0xad: return []
        default: return Array(scalar.utf8)
        }
    }

    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- UInt8(ascii: "a") < 26 }

    private static func names(_ list: String) -> Set<ArraySlice<UInt8>> {
        Set(Array(list.utf8).split(separator: 0x20))
    }
}
