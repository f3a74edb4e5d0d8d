/// Draws Latin capitals and digits with a round pen, so that avatars need no font library.
enum StrokeFont {
    private typealias Point = SIMD2<Double>

    /// The value of a pixel that the pen covers entirely.
    static let maxShade = 15

    /// The image's side, the distance between glyphs, and the pen's radius, in grid units.
    private static let side = 27.0
    private static let advance = 8.4
    private static let radius = 0.65

    /// Strokes are separated by commas. A point is two digits: x from 0 to 6, and y from 0 down to
    /// 8. Four digits are the control point and the end of a quadratic Bézier curve.
    private static let glyphs: [Character: String] = [
        "a": "08 30 68,16 56", "b": "04 34 5452 5030 00 08 38 6866 6434",
        "c": "61 5040 0004 0848 5867", "d": "00 08 28 6864 6020 00", "e": "60 10 18 68,14 54",
        "f": "60 10 18,14 54", "g": "61 5040 0004 0838 6865 64 44", "h": "00 08,60 68,04 64",
        "i": "30 38,10 50,18 58", "j": "50 56 5838 1816", "k": "10 18,60 15,33 68",
        "l": "10 18 68", "m": "08 00 36 60 68", "n": "08 00 68 60",
        "o": "30 0004 0838 6864 6030", "p": "18 10 30 6062 6535 15",
        "q": "30 0004 0838 6864 6030,46 68", "r": "18 10 30 6062 6434 14,34 68",
        "s": "61 5030 0002 0434 6466 6838 1807", "t": "00 60,30 38", "u": "00 05 0838 6865 60",
        "v": "00 38 60", "w": "00 18 32 58 60", "x": "00 68,60 08", "y": "00 34 60,34 38",
        "z": "00 60 08 68", "0": "30 1014 1838 5854 5030", "1": "22 40 48",
        "2": "12 1030 5052 5344 18 58", "3": "11 2030 5052 5434 5456 5838 2817",
        "4": "48 40 06 66", "5": "50 10 13 33 5355 5838 18", "6": "40 1016 1838 5856 5434 1416",
        "7": "10 50 28", "8": "34 1412 1030 5052 5434 1416 1838 5856 5434",
        "9": "28 5852 5030 1012 1434 5452",
    ]

    /// Returns whether there is a glyph for a lowercase character.
    static func has(_ character: Character) -> Bool { Self.glyphs[character] != nil }

    /// Returns the rows of a square image with at most two characters in its center.
    static func draw(_ text: [Character], sizePixels: Int) -> [[UInt8]] {
        var rows = Array(repeating: [UInt8](repeating: 0, count: sizePixels), count: sizePixels)
        let scale = Double(sizePixels) / Self.side
        var origin = Point(repeating: Self.side / 2) - Point(3, 4)
        origin.x -= Double(text.count - 1) * Self.advance / 2
        for character in text {
            for stroke in (Self.glyphs[character] ?? "").split(separator: ",") {
                let points: [Point] = Self.points(of: stroke).map { ($0 + origin) * scale }
                for (start, end) in zip(points, points.dropFirst()) {
                    Self.drawLine(from: start, to: end, radius: Self.radius * scale, in: &rows)
                }
            }
            origin.x += Self.advance
        }
        return rows
    }

    private static func points(of stroke: Substring) -> [Point] {
        func mix(_ start: Point, _ end: Point, _ fraction: Double) -> Point {
            let span: Point = end - start
            return start + span * fraction
        }
        var points: [Point] = []
        for word in stroke.split(separator: " ") {
            let digits: [Double] = word.utf8.map { Double($0 - UInt8(ascii: "0")) }
            let point = Point(digits[0], digits[1])
            guard digits.count == 4, let start = points.last else {
                points.append(point)
                continue
            }
            let end = Point(digits[2], digits[3])
            for step in stride(from: 0.125, through: 1.0, by: 0.125) {
                points.append(mix(mix(start, point, step), mix(point, end, step), step))
            }
        }
        return points
    }

    /// Shades each pixel near a line by its distance from it, which smooths the edges.
    private static func drawLine(
        from start: Point, to end: Point, radius: Double, in rows: inout [[UInt8]]
    ) {
        func dot(_ left: Point, _ right: Point) -> Double { (left * right).sum() }
        let span: Point = end - start
        let low: Point = pointwiseMin(start, end) - radius
        let high: Point = pointwiseMax(start, end) + radius
        for y in Int(low.y)...Int(high.y) {
            for x in Int(low.x)...Int(high.x) {
                let center: Point = Point(Double(x), Double(y)) + 0.5
                let offset: Point = center - start
                let along: Double = min(1, max(0, dot(offset, span) / dot(span, span)))
                let gap: Point = offset - span * along
                let depth: Double = radius + 0.5 - dot(gap, gap).squareRoot()
                let coverage: Double = min(1, max(0, depth))
                rows[y][x] = max(rows[y][x], UInt8(coverage * Double(Self.maxShade)))
            }
        }
    }
}
