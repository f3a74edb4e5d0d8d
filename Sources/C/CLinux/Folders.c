#define _GNU_SOURCE
#include "CLinux.h"
#include "Kernel.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

// Does what openat2 does below, by opening each name in the folder that the last one led to.
static int open_by_names(int folder, const char *path, const struct open_how *how) {
    char names[PATH_MAX], *rest = names;
    if (snprintf(names, sizeof names, "%s", path) >= (int)sizeof names) return -ENAMETOOLONG;
    int current = folder;
    while (rest != NULL && current >= 0) {
        const char *name = strsep(&rest, "/");
        int flags = rest == NULL ? (int)how->flags : O_PATH | O_DIRECTORY | O_CLOEXEC;
        int next = -EXDEV;
        if (name[0] != 0 && strcmp(name, "..") != 0) {
            do next = openat(current, name, flags | O_NOFOLLOW, (mode_t)how->mode);
            while (next < 0 && errno == EINTR);
            if (next < 0) next = -errno;
        }
        if (current != folder) close(current);
        current = next;
    }
    return current;
}

int holdfast_open_beneath(int folder, const char *path, int flags) {
    struct open_how how = {
        .flags = (uint64_t)(flags | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
        .mode = flags & O_CREAT ? 0666 : 0,
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS,
    };
    long descriptor;
    do descriptor = syscall(SYS_openat2, folder, path, &how, sizeof how);
    while (descriptor < 0 && errno == EINTR);
    if (descriptor >= 0) return (int)descriptor;
    return is_missing() ? open_by_names(folder, path, &how) : -errno;
}

// Clamps times that 64 bits of nanoseconds can't hold, which any program can set.
static int64_t nanoseconds(struct statx_timestamp time) {
    const int64_t limit = INT64_MAX / 1000000000 - 1;
    int64_t seconds = time.tv_sec > limit ? limit : time.tv_sec < -limit ? -limit : time.tv_sec;
    return seconds * 1000000000 + time.tv_nsec;
}

// Returns the ID of the mount that a descriptor is on, or -1. See proc_pid_fdinfo(5).
static int mount_id(int descriptor) {
    char path[40], text[128] = "";
    snprintf(path, sizeof path, "/proc/self/fdinfo/%d", descriptor);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return -1;
    const char *line = read(file, text, sizeof text - 1) > 0 ? strstr(text, "mnt_id:") : NULL;
    close(file);
    return line == NULL ? -1 : atoi(line + strlen("mnt_id:"));
}

// Returns 1 if something is mounted on an entry, which statx tells only since Linux 5.8. Comparing
// devices would miss a bind mount, whose files sync would take for deleted once it is unmounted.
static int is_mount_point(int folder, const char *name, const struct statx *found) {
    if (folder == AT_FDCWD || name[0] == 0) return 0;
    int entry = openat(folder, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (entry < 0) return -errno;
    int inner = mount_id(entry), outer = mount_id(folder);
    close(entry);
    if (inner >= 0 && outer >= 0) return inner != outer;
    // Without /proc, only the devices are left. Those of files also differ within an overlay.
    struct stat parent;
    if (fstat(folder, &parent) != 0) return -errno;
    return S_ISDIR(found->stx_mode)
        && parent.st_dev != makedev(found->stx_dev_major, found->stx_dev_minor);
}

// glibc has such a fallback too, but not after EPERM, and it refuses AT_STATX_DONT_SYNC.
static int emulate_statx(int folder, const char *name, int flags, struct statx *found) {
    struct stat old;
    if (fstatat(folder, name, &old, flags & ~AT_STATX_SYNC_TYPE) != 0) return -1;
    *found = (struct statx){
        .stx_mode = old.st_mode, .stx_nlink = old.st_nlink, .stx_ino = old.st_ino,
        .stx_dev_major = major(old.st_dev), .stx_dev_minor = minor(old.st_dev),
        .stx_size = old.st_size, .stx_mtime = {old.st_mtim.tv_sec, old.st_mtim.tv_nsec},
        .stx_ctime = {old.st_ctim.tv_sec, old.st_ctim.tv_nsec},
    };
    return 0;
}

static int entry_status(int folder, const char *name, int flags, holdfast_entry *entry) {
    struct statx found;
    flags |= AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
    if (statx(folder, name, flags, STATX_BASIC_STATS | STATX_BTIME, &found) != 0
        && (!is_unsupported() || emulate_statx(folder, name, flags, &found) != 0))
        return -errno;
    int is_mounted = found.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT
        ? (found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0
        : is_mount_point(folder, name, &found);
    if (is_mounted < 0) return is_mounted;
    *entry = (holdfast_entry){
        .mode = found.stx_mode,
        .link_count = found.stx_nlink,
        .device = (uint64_t)found.stx_dev_major << 32 | found.stx_dev_minor,
        .inode = found.stx_ino,
        .size_bytes = found.stx_size,
        .created = found.stx_mask & STATX_BTIME ? nanoseconds(found.stx_btime) : 0,
        .modified = nanoseconds(found.stx_mtime),
        .changed = nanoseconds(found.stx_ctime),
        .is_mount_point = is_mounted,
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

// Removes a name, unless a program has just saved another file under it. Checking before unlinkat
// would leave a moment in which that save is lost, so the entry is set aside and checked there.
static int unlink_if_same(int folder, const char *name, const struct stat *expected) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    // Sync ignores names with this prefix.
    char aside[NAME_MAX];
    snprintf(aside, sizeof aside, ".holdfast-tmp-unlink-%lx-%llx-%lx", syscall(SYS_gettid),
             (long long)now.tv_sec, (long)now.tv_nsec);
    if (renameat(folder, name, folder, aside) != 0) return errno == ENOENT ? 0 : -errno;
    struct stat found;
    if (fstatat(folder, aside, &found, AT_SYMLINK_NOFOLLOW) != 0 ||
        found.st_ino != expected->st_ino) {
        // With EEXIST, a still later save has replaced it.
        if (linkat(folder, aside, folder, name, 0) != 0 && errno != EEXIST) {
            renameat(folder, aside, folder, name);
            return 0;
        }
    }
    unlinkat(folder, aside, 0);
    return 0;
}

// Does without RENAME_NOREPLACE, which NFS lacks. A new link fails if its name exists.
static int rename_by_link(int source, const char *from, int target, const char *to) {
    struct stat moved;
    if (fstatat(source, from, &moved, AT_SYMLINK_NOFOLLOW) != 0) return -errno;
    if (!S_ISDIR(moved.st_mode)) {
        if (linkat(source, from, target, to, 0) == 0) {
            int result = unlink_if_same(source, from, &moved);
            if (result != 0) unlink_if_same(target, to, &moved);
            return result;
        }
        if (errno != EPERM && errno != EMLINK && errno != EOPNOTSUPP && errno != ENOSYS)
            return -errno;
    }
    // A folder can replace only an empty folder. For a file that can't be linked, this is a race.
    if (fstatat(target, to, &(struct stat){0}, AT_SYMLINK_NOFOLLOW) == 0) return -EEXIST;
    if (errno != ENOENT) return -errno;
    return renameat(source, from, target, to) == 0 ? 0 : -errno;
}

int holdfast_rename(int source, const char *from, int target, const char *to, bool exchanges) {
    unsigned flags = exchanges ? RENAME_EXCHANGE : RENAME_NOREPLACE;
    if (renameat2(source, from, target, to, flags) == 0) return 0;
    // EPERM may be about the files. It is about the call if one without files gets it too.
    int error = errno;
    if (is_missing() && renameat2(-1, "", -1, "", flags) != 0 && is_missing()) error = EINVAL;
    if (error != EINVAL || exchanges) return -error;
    return rename_by_link(source, from, target, to);
}

int holdfast_copy_file(int source, int folder, const char *name) {
    int target = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (target < 0) return -errno;
    ssize_t count;
    do {
        count = copy_file_range(source, NULL, target, NULL, 1 << 30, 0);
        if (count < 0 && (errno == EXDEV || is_unsupported()))
            count = sendfile(target, source, NULL, 1 << 30);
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

int holdfast_sync_containing(int descriptor) {
    if (syncfs(descriptor) == 0) return holdfast_kernel_version() >= 508;
    if (!is_missing()) return -errno;
    sync();
    return 0;
}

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
