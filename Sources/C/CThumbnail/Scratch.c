#define _GNU_SOURCE
#include "Scratch.h"
#include "Sandbox.h"
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <glob.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const char *const roots[] = {"/run/holdfast-scratch", "/dev/shm"};
static const size_t min_free_bytes = 8 << 20;
/// What a file or folder costs the kernel, even if it is empty.
static const size_t entry_bytes = 4 << 10;
static const int max_attempts = 3;

/// Opens and locks the folder, unless it is in use, removed or another user's.
static bool acquire(struct scratch *scratch) {
    struct stat status;
    scratch->folder = open(scratch->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
    if (scratch->folder < 0) return false;
    bool is_ours = flock(scratch->folder, LOCK_EX | LOCK_NB) == 0
        && fstat(scratch->folder, &status) == 0 && status.st_uid == geteuid()
        && status.st_nlink > 0;
    if (!is_ours) close(scratch->folder);
    return is_ours;
}

static void remove_leftovers(const char *root) {
    struct scratch left;
    glob_t found;
    snprintf(left.path, sizeof left.path, "%s/holdfast-office-??????", root);
    if (glob(left.path, GLOB_NOSORT, NULL, &found) != 0) return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        snprintf(left.path, sizeof left.path, "%s", found.gl_pathv[i]);
        if (acquire(&left)) remove_scratch(&left);
    }
    globfree(&found);
}

bool create_scratch(struct scratch *scratch) {
    for (size_t i = 0; i < sizeof roots / sizeof roots[0]; i++) {
        struct statfs system;
        // LibreOffice generates code, which it maps from a file in the folder.
        if (statfs(roots[i], &system) != 0 || system.f_type != TMPFS_MAGIC
            || (system.f_flags & ST_NOEXEC) || chdir(roots[i]) != 0)
            continue;
        remove_leftovers(roots[i]);
        // Until the folder is locked, another process can take it for a leftover.
        for (int attempt = 0; attempt < max_attempts; attempt++) {
            snprintf(scratch->path, sizeof scratch->path, "%s/holdfast-office-XXXXXX", roots[i]);
            if (mkdtemp(scratch->path) != NULL && acquire(scratch)) return true;
        }
    }
    return false;
}

/// Returns the cost of the folders above a deleted file, which it keeps alive even if they are
/// deleted too. `link` is its descriptor in /proc.
static size_t ancestor_bytes(const char *link, size_t unknown_bytes) {
    char path[PATH_MAX];
    ssize_t length = readlink(link, path, sizeof path);
    if (length < 0) return errno == ENAMETOOLONG ? unknown_bytes : 0;
    size_t bytes = 0;
    for (ssize_t i = 0; i < length; i++) bytes += path[i] == '/' ? entry_bytes : 0;
    return bytes;
}

/// Returns the size of the folder's deleted files that a process keeps open. The size of one that
/// it only keeps mapped can't be read, so that counts as `unknown_bytes`.
static size_t deleted_bytes(const struct scratch *scratch, pid_t user, size_t unknown_bytes) {
    char path[64], *line = NULL;
    struct stat folder, file;
    ino_t inodes[max_descriptors];
    size_t bytes = 0, count = 0, capacity = 0;
    if (fstat(scratch->folder, &folder) != 0) return 0;
    for (int number = 0; number < max_descriptors; number++) {
        snprintf(path, sizeof path, "/proc/%d/fd/%d", user, number);
        if (stat(path, &file) != 0 || file.st_nlink > 0 || file.st_dev != folder.st_dev) continue;
        inodes[count++] = file.st_ino;
        bytes += (size_t)file.st_blocks * S_BLKSIZE + ancestor_bytes(path, unknown_bytes);
    }
    snprintf(path, sizeof path, "/proc/%d/maps", user);
    FILE *maps = fopen(path, "re");
    while (maps != NULL && bytes < unknown_bytes && getline(&line, &capacity, maps) > 0) {
        unsigned long inode;
        if (!strstr(line, scratch->path) || !strstr(line, " (deleted)\n")
            || sscanf(line, "%*s %*s %*s %*s %lu", &inode) != 1)
            continue;
        size_t i = 0;
        while (i < count && inodes[i] != inode) i++;
        if (i == count) bytes += unknown_bytes;
    }
    free(line);
    if (maps != NULL) fclose(maps);
    return bytes;
}

bool scratch_exceeds(const struct scratch *scratch, pid_t user, size_t max_bytes) {
    size_t bytes = deleted_bytes(scratch, user, max_bytes);
    // The process may have opened and mapped a file between the two lists.
    if (bytes >= max_bytes) bytes = deleted_bytes(scratch, user, max_bytes);
    FTS *walk = fts_open((char *[]){(char *)scratch->path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (walk == NULL) return false;
    for (FTSENT *entry; bytes <= max_bytes && (entry = fts_read(walk)) != NULL;) {
        bytes += entry_bytes;
        if (entry->fts_info == FTS_F) bytes += (size_t)entry->fts_statp->st_blocks * S_BLKSIZE;
        if (entry->fts_errno == EACCES || entry->fts_errno == ENAMETOOLONG) bytes += max_bytes;
    }
    fts_close(walk);
    return bytes > max_bytes;
}

bool scratch_is_full(const struct scratch *scratch) {
    struct statfs system;
    // A tmpfs without a limit reports no blocks at all.
    return fstatfs(scratch->folder, &system) == 0 && system.f_blocks > 0
        && system.f_bavail * (size_t)system.f_bsize < min_free_bytes;
}

void remove_scratch(const struct scratch *scratch) {
    FTS *walk = fts_open((char *[]){(char *)scratch->path, NULL}, FTS_PHYSICAL, NULL);
    for (FTSENT *entry; walk != NULL && (entry = fts_read(walk)) != NULL;) {
        // A folder is visited before and after its contents.
        if (entry->fts_info == FTS_D) chmod(entry->fts_accpath, S_IRWXU);
        else remove(entry->fts_accpath);
    }
    if (walk != NULL) fts_close(walk);
    close(scratch->folder);
}
