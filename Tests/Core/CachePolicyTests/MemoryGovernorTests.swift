import CachePolicy
import Testing

/// With a limit of 1,600, the process aims at 1,300, and is short of memory above 1,400.
struct MemoryGovernorTests {
    @Test(
        arguments: [
            (resident: 300, cached: 0, capacity: 1_000, releases: false),
            (resident: 1_300, cached: 1_000, capacity: 1_000, releases: false),
            (resident: 1_400, cached: 1_000, capacity: nil, releases: false),
            (resident: 1_500, cached: 1_000, capacity: 800, releases: true),
            (resident: 2_500, cached: 1_000, capacity: 50, releases: true),
            (resident: 2_500, cached: 50, capacity: 50, releases: false),
        ] as [(Int, Int, Int?, Bool)])
    func `the cache gets what the rest of the process leaves free`(
        resident: Int, cached: Int, capacity: Int?, releases: Bool
    ) {
        var governor = MemoryGovernor(limitBytes: 1_600)
        #expect(
            governor.measured(residentBytes: resident, cachedBytes: cached)
                == .init(capacityBytes: capacity, releasesFreeMemory: releases))
    }

    @Test(arguments: [(600, 10), (1_350, 10), (1_700, 2)])
    func `memory that a burst left behind is released regularly`(resident: Int, seconds: Int) {
        var governor = MemoryGovernor(limitBytes: 1_600)
        let releases = (1...100).filter { _ in
            governor.measured(residentBytes: resident, cachedBytes: 50).releasesFreeMemory
        }
        let times: [Duration] = releases.map { governor.period * $0 }
        #expect(times == [Duration.seconds(seconds), Duration.seconds(2 * seconds)])
    }

    @Test(arguments: [(600, [140]), (1_350, [40, 80, 120])])
    func `free memory is kept until uploads end, unless the cache needs it`(
        resident: Int, expected: [Int]
    ) {
        var governor = MemoryGovernor(limitBytes: 1_600)
        let releases = (1...150).filter { (sample: Int) -> Bool in
            let uploaded = UInt64(min(sample, 100)) << 22
            return governor.measured(
                residentBytes: resident, cachedBytes: 50, uploadedBytes: uploaded
            ).releasesFreeMemory
        }
        #expect(releases == expected)
    }
}
