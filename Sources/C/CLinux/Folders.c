#define _GNU_SOURCE
#include "CLinux.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

int holdfast_open_beneath(int folder, const char *path, int flags) {
    struct open_how how = {
        .flags = (uint64_t)(flags | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
        .mode = flags & O_CREAT ? 0666 : 0,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS,
    };
    long descriptor;
    do descriptor = syscall(SYS_openat2, folder, path, &how, sizeof how);
    while (descriptor < 0 && errno == EINTR);
    return descriptor < 0 ? -errno : (int)descriptor;
}

// Clamps times that 64 bits of nanoseconds can't hold, which any program can set.
static int64_t nanoseconds(struct statx_timestamp time) {
    const int64_t limit = INT64_MAX / 1000000000 - 1;
    int64_t seconds = time.tv_sec > limit ? limit : time.tv_sec < -limit ? -limit : time.tv_sec;
    return seconds * 1000000000 + time.tv_nsec;
}

static int entry_status(int folder, const char *name, int flags, holdfast_entry *entry) {
    struct statx found;
    flags |= AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
    if (statx(folder, name, flags, STATX_BASIC_STATS | STATX_BTIME, &found) != 0) return -errno;
    *entry = (holdfast_entry){
        .mode = found.stx_mode,
        .link_count = found.stx_nlink,
        .device = (uint64_t)found.stx_dev_major << 32 | found.stx_dev_minor,
        .inode = found.stx_ino,
        .size_bytes = found.stx_size,
        .created = found.stx_mask & STATX_BTIME ? nanoseconds(found.stx_btime) : 0,
        .modified = nanoseconds(found.stx_mtime),
        .changed = nanoseconds(found.stx_ctime),
        .is_mount_point = found.stx_attributes & STATX_ATTR_MOUNT_ROOT,
        .is_owner_only = (S_ISREG(found.stx_mode) || S_ISDIR(found.stx_mode)) &&
                         holdfast_is_owner_only(folder, name, found.stx_mode),
    };
    return 0;
}

int holdfast_entry_status(int folder, const char *name, holdfast_entry *entry) {
    return entry_status(folder, name, 0, entry);
}

int holdfast_cached_entry_status(int folder, const char *name, holdfast_entry *entry) {
    return entry_status(folder, name, AT_STATX_DONT_SYNC, entry);
}

bool holdfast_is_local(int descriptor) {
    // These lack a constant in the kernel's headers.
    enum { ZFS = 0x2fc12fc1, GFS2 = 0x01161970 };
    const uint32_t bcachefs = 0xca451a4e;
    struct statfs system;
    struct stat found;
    if (fstatfs(descriptor, &system) != 0 || fstat(descriptor, &found) != 0) return false;
    uint32_t type = (uint32_t)system.f_type;
    // A file system on a block device is local, also through FUSE, unless it is a cluster's.
    if (major(found.st_dev) != 0) return type != GFS2 && type != OCFS2_SUPER_MAGIC;
    return type == BTRFS_SUPER_MAGIC || type == ZFS || type == bcachefs || type == TMPFS_MAGIC ||
           type == OVERLAYFS_SUPER_MAGIC || type == ECRYPTFS_SUPER_MAGIC;
}

int holdfast_rename(int source, const char *from, int target, const char *to, bool exchanges) {
    unsigned flags = exchanges ? RENAME_EXCHANGE : RENAME_NOREPLACE;
    if (renameat2(source, from, target, to, flags) == 0) return 0;
    if (errno != EINVAL || exchanges) return -errno;
    // NFS has no RENAME_NOREPLACE.
    if (faccessat(target, to, F_OK, AT_SYMLINK_NOFOLLOW) == 0) return -EEXIST;
    if (errno != ENOENT) return -errno;
    return renameat(source, from, target, to) == 0 ? 0 : -errno;
}

int holdfast_copy_file(int source, int folder, const char *name) {
    int target = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (target < 0) return -errno;
    ssize_t count;
    do {
        count = copy_file_range(source, NULL, target, NULL, 1 << 30, 0);
        if (count < 0 && errno == EXDEV) count = sendfile(target, source, NULL, 1 << 30);
    } while (count > 0 || (count < 0 && errno == EINTR));
    int result = count < 0 ? -errno : 0;
    close(target);
    return result;
}

int holdfast_set_entry_modified(int folder, const char *name, int64_t time) {
    int64_t rest = time % 1000000000;
    struct timespec times[2] = {
        {.tv_nsec = UTIME_NOW},  // libfuse 2 ignores a call that omits the access time.
        {.tv_sec = time / 1000000000 - (rest < 0), .tv_nsec = rest < 0 ? rest + 1000000000 : rest},
    };
    return utimensat(folder, name, times, AT_SYMLINK_NOFOLLOW) == 0 ? 0 : -errno;
}

bool holdfast_has_writers(int descriptor) {
    // A writer that arrives while we hold the lease raises a signal. SIGIO would kill the process,
    // whereas SIGURG is ignored by default.
    if (fcntl(descriptor, F_SETSIG, SIGURG) != 0) return false;
    if (fcntl(descriptor, F_SETLEASE, F_RDLCK) == 0) {
        fcntl(descriptor, F_SETLEASE, F_UNLCK);
        return false;
    }
    struct statfs system;
    if (errno != EAGAIN || fstatfs(descriptor, &system) != 0) return false;
    // Network file systems also refuse a lease if their server hasn't delegated the file.
    uint32_t type = (uint32_t)system.f_type;
    return type != NFS_SUPER_MAGIC && type != CIFS_SUPER_MAGIC && type != SMB2_SUPER_MAGIC;
}

int holdfast_sync_containing(int descriptor) { return syncfs(descriptor) == 0 ? 0 : -errno; }

int holdfast_inotify_create(void) {
    int descriptor = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

// Goes through /proc, because inotify takes a path and would follow the links in it.
int holdfast_inotify_add(int inotify, int folder, bool is_root) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", folder);
    uint32_t mask = IN_CREATE | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_MOVE | IN_DELETE |
                    IN_EXCL_UNLINK | (is_root ? IN_MOVE_SELF : 0);
    int watch = inotify_add_watch(inotify, path, mask);
    return watch < 0 ? -errno : watch;
}

void holdfast_inotify_remove(int inotify, int watch) { inotify_rm_watch(inotify, watch); }

bool holdfast_inotify_is_close(uint32_t mask) { return mask & IN_CLOSE_WRITE; }

bool holdfast_inotify_is_overflow(uint32_t mask) {
    return mask & (IN_Q_OVERFLOW | IN_UNMOUNT | IN_MOVE_SELF);
}
