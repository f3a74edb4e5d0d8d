#define _GNU_SOURCE
#include "CLinux.h"
#include "Kernel.h"
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

// See acl(5). If a file has an ACL, the group bits of its mode are the ACL's mask.
static const char acl_name[] = "system.posix_acl_access";

typedef struct {
    struct posix_acl_xattr_header header;
    struct posix_acl_xattr_entry entries[XATTR_SIZE_MAX / sizeof(struct posix_acl_xattr_entry)];
} access_list;

static __le16 *permissions(access_list *acl, ssize_t size, int tag) {
    for (ssize_t index = 0; index < size / (ssize_t)sizeof acl->entries[0]; index++)
        if (le16toh(acl->entries[index].e_tag) == tag) return &acl->entries[index].e_perm;
    return NULL;
}

bool holdfast_is_owner_only(int folder, const char *name, mode_t mode) {
    if (mode & S_IRWXO) return false;
    if (!(mode & S_IRWXG)) return true;
    char path[32 + NAME_MAX];
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", folder, name);
    access_list acl;
    // The kernel clears a buffer of the given size, so ask for the size first.
    const char *file = folder == AT_FDCWD ? name : path;
    if (getxattr(file, acl_name, NULL, 0) <= 0) return false;
    __le16 *group = permissions(&acl, getxattr(file, acl_name, &acl, sizeof acl), ACL_GROUP_OBJ);
    return group && *group == 0;
}

// Whether the call failed because the file system or the user can't have such an attribute.
static bool is_unavailable(void) {
    return errno == ENOTSUP || errno == ENOSYS || errno == ENODATA || errno == EPERM ||
           errno == EACCES;
}

static int copy_extended_attributes(const char *source, int target) {
    char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    ssize_t length = listxattr(source, names, sizeof names);
    if (length < 0) return is_unavailable() ? 0 : -errno;
    for (char *name = names; name < names + length; name += strlen(name) + 1) {
        // Privileges and signatures belong to the old content.
        if (!strcmp(name, "security.capability") || !strcmp(name, "security.ima") ||
            !strcmp(name, "security.evm") || !strcmp(name, acl_name))
            continue;
        ssize_t size = getxattr(source, name, value, sizeof value);
        if ((size < 0 || fsetxattr(target, name, value, size, 0) != 0) && !is_unavailable())
            return -errno;
    }
    return 0;
}

int holdfast_copy_permissions(const char *source, int target, bool is_owner_only) {
    struct stat old;
    if (stat(source, &old) != 0) return -errno;
    mode_t mode = old.st_mode & 0777;
    if (is_owner_only && !holdfast_is_owner_only(AT_FDCWD, source, old.st_mode)) mode &= S_IRWXU;
    // Another group must not get more than it had as one of the others.
    if (fchown(target, old.st_uid, old.st_gid) != 0 && fchown(target, -1, old.st_gid) != 0)
        mode &= ~S_IRWXG | mode << 3;
    // This needs write permission, which the mode may take away.
    int result = copy_extended_attributes(source, target);
    if (result < 0) return result;

    access_list acl;
    ssize_t size = getxattr(source, acl_name, &acl, sizeof acl);
    if (size < 0 && !is_unavailable()) return -errno;
    __le16 *mask = permissions(&acl, size, ACL_MASK), *other = permissions(&acl, size, ACL_OTHER);
    if (mask && other) {
        // The ACL sets the mode too, so that the file is never more open than in the end.
        *mask = htole16(mode >> 3 & 7);
        *other = htole16(mode & 7);
        return fsetxattr(target, acl_name, &acl, size, 0) == 0 ? 0 : -errno;
    }
    if (fremovexattr(target, acl_name) != 0 && !is_unavailable()) return -errno;
    return fchmod(target, mode) == 0 || is_unavailable() ? 0 : -errno;
}

int holdfast_create_unnamed(int folder) {
    int descriptor = openat(folder, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0666);
    if (descriptor >= 0) return descriptor;
    // A kernel that doesn't know the flag tries to open the folder for writing.
    return is_unsupported() || errno == EISDIR ? -EOPNOTSUPP : -errno;
}
