// Shuts down ext4 file systems without flushing their data or journals, as a power cut does, and as
// `godown` in xfstests does. `LoopDisk` in ChaosKit compiles and runs it.
//
// usage: cut-power DIRECTORY...
//
// It first writes a file `canary` in each directory, and syncs only its first word. After the next
// mount, that word must be all that is left.
#include <err.h>
#include <fcntl.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define EXT4_IOC_SHUTDOWN _IOR('X', 125, uint32_t)
#define EXT4_GOING_FLAGS_NOLOGFLUSH 2
#define LOOP_MAJOR 7

int main(int count, char **paths) {
    for (int index = 1; index < count; index++) {
        const char *path = paths[index];
        struct stat status;
        int directory = open(path, O_RDONLY | O_DIRECTORY);
        if (directory < 0 || fstat(directory, &status) != 0) err(1, "%s", path);
        // If the mount is missing, the path leads to one of the machine's own file systems.
        if (major(status.st_dev) != LOOP_MAJOR || faccessat(directory, "scratch-disk", F_OK, 0))
            errx(1, "%s is not a scenario's disk", path);

        uint32_t flags = EXT4_GOING_FLAGS_NOLOGFLUSH;
        int canary = openat(directory, "canary", O_WRONLY | O_CREAT | O_TRUNC, 0600);
        if (canary < 0 || write(canary, "synced", 6) != 6 || fsync(canary) != 0 ||
            write(canary, " unsynced", 9) != 9 || ioctl(directory, EXT4_IOC_SHUTDOWN, &flags) != 0)
            err(1, "%s", path);
    }
    return 0;
}
