import Glibc
import Primitives

/// The time zone that `TZ` or `/etc/localtime` names. It is only for text that users type or read.
public enum SystemTimeZone {
    /// Returns how many seconds the local clock is ahead of UTC at a time.
    public static func offsetSeconds(at time: Timestamp) -> Int64 {
        var seconds = time_t(time.seconds)
        var local = tm()
        return localtime_r(&seconds, &local) == nil ? 0 : Int64(local.tm_gmtoff)
    }
}
