// Wrappers for the parts of Linux's C API that Swift cannot import: macros, variadic functions,
// unions, packed structures, and declarations that need _GNU_SOURCE. Never define that macro in a
// header, because it would give C library types different layouts in different modules.
//
// Unless noted otherwise, functions return a non-negative value on success and -errno on failure.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

// --- Threads

/// Returns the current thread's thread-local pointer, or NULL if it has not been set.
void *_Nullable holdfast_thread_mark(void);
void holdfast_set_thread_mark(void *_Nullable mark);
/// Sets the name of the current thread, at most 15 bytes.
void holdfast_name_thread(const char *_Nonnull name);
/// Returns the clock of the current thread's processor time, which any thread can read.
int holdfast_thread_clock(void);
/// Reads a thread's clock in nanoseconds, or returns 0 if the thread has ended.
uint64_t holdfast_processor_time(int clock);

// --- Readiness: epoll(7), eventfd(2)

#define HOLDFAST_READABLE 1u
#define HOLDFAST_WRITABLE 2u
/// The peer has shut down its side, or the descriptor has failed. A read tells which.
#define HOLDFAST_ENDED 4u
/// The descriptor has failed in both directions.
#define HOLDFAST_FAILED 8u

typedef struct {
    uint64_t token;
    uint32_t events;
} holdfast_readiness;

int holdfast_epoll_create(void);
/// Registers for all events, edge-triggered. Events are reported with `token`.
int holdfast_epoll_add(int epoll, int descriptor, uint64_t token);
int holdfast_epoll_remove(int epoll, int descriptor);
/// Waits up to `nanoseconds` (indefinitely if negative) and returns the number of events stored.
int holdfast_epoll_wait(
    int epoll, holdfast_readiness *_Nonnull ready, int capacity, int64_t nanoseconds);

/// Creates a nonblocking eventfd counter.
int holdfast_eventfd(void);
void holdfast_eventfd_add(int descriptor, uint64_t count);

// --- Sockets: ip(7), tcp(7)

/// A `sockaddr_in` or a `sockaddr_in6`.
typedef struct {
    uint8_t bytes[28];
    uint32_t length;
} holdfast_address;

/// Resolves `host` into at most `capacity` addresses. With `numeric`, only parses an IP address.
/// Returns the number of addresses, or a negative `EAI_` code.
int holdfast_resolve(
    const char *_Nonnull host, uint16_t port, bool numeric, holdfast_address *_Nonnull addresses,
    int capacity);
/// Stores the IP address as text of at most 63 bytes, and the port.
int holdfast_address_text(
    const holdfast_address *_Nonnull address, char *_Nonnull host, size_t capacity,
    uint16_t *_Nonnull port);

/// Returns a listening socket. Pass `joins` if this process already listens on the address.
int holdfast_listen(const holdfast_address *_Nonnull address, int backlog, bool joins);
/// Accepts a connection and sets TCP_NODELAY on it.
int holdfast_accept(int listener, holdfast_address *_Nonnull peer);
/// Starts a non-blocking connect with TCP_NODELAY. `holdfast_connected` reports the result.
int holdfast_connect(const holdfast_address *_Nonnull address);
/// Returns a Unix domain socket that is connected to a socket file. With `listens`, it instead
/// replaces the file with one that only this user can connect to, and listens on it.
int holdfast_unix_socket(const char *_Nonnull directory, const char *_Nonnull name, bool listens);
/// Returns 0 if the connection is established. A socket that has connected to itself, which can
/// happen with an unused ephemeral port, reports ECONNREFUSED.
int holdfast_connected(int socket);
int holdfast_local_address(int socket, holdfast_address *_Nonnull address);
/// Calls sendmsg(2) without raising SIGPIPE.
ssize_t holdfast_send(int socket, const struct iovec *_Nonnull buffers, int count);

// --- Files

int holdfast_duplicate(int descriptor);
int holdfast_open(const char *_Nonnull path, int flags, unsigned mode);
/// Reopens a file with O_DIRECT. Fails with EINVAL if its file system does not support that.
int holdfast_reopen_direct(int descriptor);
/// Maps zeroed anonymous memory. Returns NULL on failure.
void *_Nullable holdfast_map_memory(size_t count);
void holdfast_unmap_memory(void *_Nonnull base, size_t count);
int holdfast_lock(int descriptor);
void holdfast_unlock(int descriptor);
/// These two fail with EOPNOTSUPP if the kernel or the file system can't do it.
int holdfast_preallocate(int descriptor, off_t offset, off_t length);
int holdfast_punch_hole(int descriptor, off_t offset, off_t length);
int holdfast_disable_atime(int descriptor);
/// Whether a read with RWF_NOWAIT may submit I/O, which only Linux 5.9 to 6.10 rule out.
bool holdfast_nowait_may_start_io(void);
/// Whether the page cache is known to lack some of a range. Always false before Linux 6.5.
bool holdfast_lacks_pages(int descriptor, uint64_t offset, uint64_t length);
ssize_t holdfast_read_nowait(int descriptor, void *_Nullable bytes, size_t count, off_t offset);

typedef struct {
    bool is_directory;
    bool is_regular;
    bool is_symbolic_link;
    uint64_t size_bytes;
    int64_t modified_seconds;
    int64_t modified_nanoseconds;
    uint16_t permissions;
    uint64_t device;
} holdfast_status;

/// Calls stat(2) if `follow` is set, and lstat(2) otherwise.
int holdfast_file_status(const char *_Nonnull path, bool follow, holdfast_status *_Nonnull status);
int holdfast_file_size(int descriptor, uint64_t *_Nonnull size_bytes);
int holdfast_set_modified(const char *_Nonnull path, int64_t seconds, int64_t nanoseconds);
int holdfast_file_system_space(
    const char *_Nonnull path, uint64_t *_Nonnull total_bytes, uint64_t *_Nonnull free_bytes);

// --- Users' folders: openat2(2), statx(2), inotify(7)

/// Opens a path below `folder` without blocking. Fails with ELOOP or ENOTDIR if any component is
/// a link.
int holdfast_open_beneath(int folder, const char *_Nonnull path, int flags);

/// Times are in nanoseconds since 1970. `created` is 0 if it is unknown.
typedef struct {
    uint32_t mode;
    uint32_t link_count;
    uint64_t device;
    uint64_t inode;
    uint64_t size_bytes;
    int64_t created;
    int64_t modified;
    int64_t changed;
    bool is_mount_point;
    bool is_owner_only;
} holdfast_entry;

/// Describes an entry without following a link, or the descriptor itself if `name` is empty.
int holdfast_entry_status(int folder, const char *_Nonnull name, holdfast_entry *_Nonnull entry);
/// Like `holdfast_entry_status`, but doesn't ask the server of a network or FUSE file system.
int holdfast_cached_entry_status(
    int folder, const char *_Nonnull name, holdfast_entry *_Nonnull entry);
/// Returns whether a file is on a file system that no other machine or server changes.
bool holdfast_is_local(int descriptor);

/// Copies a file to a new, private one, sharing its blocks if that is possible.
int holdfast_copy_file(int source, int folder, const char *_Nonnull name);
/// Swaps two entries if `exchanges` is set, and otherwise renames one without replacing another.
int holdfast_rename(
    int source, const char *_Nonnull from, int target, const char *_Nonnull to, bool exchanges);
int holdfast_set_entry_modified(int folder, const char *_Nonnull name, int64_t nanoseconds);
/// Returns whether a regular file denies its group and others all access, whomever its ACL names.
bool holdfast_is_owner_only(int folder, const char *_Nonnull name, mode_t mode);
/// Copies owner, group, mode, ACL and extended attributes, as far as the user may.
int holdfast_copy_permissions(const char *_Nonnull source, int target, bool is_owner_only);
/// Opens a new file without a name (O_TMPFILE), which inherits from `folder` like any other.
int holdfast_create_unnamed(int folder);
/// Returns whether a read lease shows that the file is open for writing in any process.
bool holdfast_has_writers(int descriptor);
/// Syncs a whole file system. Returns 1 if that would have reported a failed write, which it does
/// only since Linux 5.8, and otherwise 0.
int holdfast_sync_containing(int descriptor);

int holdfast_inotify_create(void);
/// Watches the entries of an open folder, and returns the watch's number.
int holdfast_inotify_add(int inotify, int folder, bool is_root);
void holdfast_inotify_remove(int inotify, int watch);
/// Returns whether an event means that a file was closed after writing.
bool holdfast_inotify_is_close(uint32_t mask);
/// Returns whether an event means that anything may have changed.
bool holdfast_inotify_is_overflow(uint32_t mask);

// --- Processes

/// Installs a handler that writes the signal's number to `descriptor` as one byte.
int holdfast_catch_signal(int signal_number, int descriptor);
/// Restores the default action, if the signal is still delivered to `descriptor`.
int holdfast_release_signal(int signal_number, int descriptor);
int holdfast_ignore_signal(int signal_number);
/// Creates a non-blocking, close-on-exec pipe.
int holdfast_pipe(int *_Nonnull reader, int *_Nonnull writer);
int holdfast_set_blocking(int descriptor);

/// Starts a program with default signal handling and the given standard streams, and returns its
/// process ID. An `input` of -1 means /dev/null. A NULL `directory` inherits the working directory.
int holdfast_spawn(
    const char *_Nonnull program, char *_Nullable const *_Nonnull arguments,
    char *_Nullable const *_Nonnull environment, const char *_Nullable directory, int input,
    int output, int errors);
/// Starts a process that releases this one's sockets and locks once only threads of chunk disks are
/// left of it. Those disks stay locked. Call it once, on a thread of its own, which it occupies.
void holdfast_watch_exit(void);
/// Creates an empty in-memory file.
int holdfast_memory_file(void);
/// Returns a descriptor that becomes readable when a child exits.
int holdfast_open_process(int process);
/// Reaps a child without blocking. Returns 1 and stores its status, or 0 if it is still running.
int holdfast_reap(int process, bool *_Nonnull was_signalled, int *_Nonnull status);
/// Returns whether a read would not block.
bool holdfast_is_readable(int descriptor);
/// Returns whether a write of up to PIPE_BUF (4096) bytes would not block.
bool holdfast_is_writable(int descriptor);

// --- System

/// Returns the name of a required system call that is missing, or NULL. Call it before starting
/// threads, which may depend on a workaround that it installs.
const char *_Nullable holdfast_prepare_kernel(void);

/// Fills the buffer with SHAKE256 (FIPS 202) of a 32-byte key and a cycle count.
int holdfast_mix_random(
    const uint8_t *_Nonnull key, uint64_t cycles, void *_Nonnull bytes, size_t count);

/// Fills the buffer with cryptographically secure random bytes. It mixes getrandom(2) with the
/// processor's cycle counter, because the kernel's generator may repeat after a memory snapshot.
int holdfast_random(void *_Nonnull bytes, size_t count);
/// Returns CLOCK_BOOTTIME in nanoseconds.
uint64_t holdfast_monotonic_time(void);
/// Returns CLOCK_REALTIME in milliseconds.
int64_t holdfast_wall_time(void);
/// Raises RLIMIT_NOFILE to its hard limit and stores the new limit.
int holdfast_raise_descriptor_limit(uint64_t *_Nonnull limit);
/// Limits the free memory that the allocator keeps for single threads, in total.
void holdfast_limit_thread_caches(size_t bytes);
/// Returns the heap's free pages to the kernel.
void holdfast_release_free_memory(void);
/// Returns the number of CPUs in the affinity mask, or else of online CPUs.
int holdfast_allowed_processors(void);
/// Returns the width of the terminal in columns, or 0 if the descriptor is not a terminal.
int holdfast_terminal_columns(int descriptor);
char *_Nullable *_Nonnull holdfast_environment(void);
