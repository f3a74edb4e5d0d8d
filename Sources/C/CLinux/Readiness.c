#define _GNU_SOURCE
#include "CLinux.h"
#include "Kernel.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

static _Thread_local void *thread_mark;

void *holdfast_thread_mark(void) { return thread_mark; }
void holdfast_set_thread_mark(void *mark) { thread_mark = mark; }
void holdfast_name_thread(const char *name) { pthread_setname_np(pthread_self(), name); }

int holdfast_thread_clock(void) {
    clockid_t clock = CLOCK_THREAD_CPUTIME_ID;
    pthread_getcpuclockid(pthread_self(), &clock);
    return clock;
}

uint64_t holdfast_processor_time(int clock) {
    struct timespec time = {0};
    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

int holdfast_epoll_create(void) {
    int descriptor = epoll_create1(EPOLL_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int holdfast_epoll_add(int epoll, int descriptor, uint64_t token) {
    struct epoll_event event = {
        .events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
        .data.u64 = token,
    };
    return epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0 ? 0 : -errno;
}

int holdfast_epoll_remove(int epoll, int descriptor) {
    return epoll_ctl(epoll, EPOLL_CTL_DEL, descriptor, NULL) == 0 ? 0 : -errno;
}

static int wait_for_events(int epoll, struct epoll_event *events, int count, int64_t nanoseconds) {
    static atomic_bool lacks_pwait2;
    struct timespec limit = {nanoseconds / 1000000000, nanoseconds % 1000000000};
    if (!atomic_load_explicit(&lacks_pwait2, memory_order_relaxed)) {
        int result = epoll_pwait2(epoll, events, count, nanoseconds < 0 ? NULL : &limit, NULL);
        if (result >= 0 || !is_missing()) return result;
        atomic_store_explicit(&lacks_pwait2, true, memory_order_relaxed);
    }
    if (nanoseconds <= 0) return epoll_wait(epoll, events, count, nanoseconds < 0 ? -1 : 0);
    // epoll_wait counts milliseconds, so each shorter pause would last a whole one.
    int result = ppoll(&(struct pollfd){.fd = epoll, .events = POLLIN}, 1, &limit, NULL);
    return result <= 0 ? result : epoll_wait(epoll, events, count, 0);
}

int holdfast_epoll_wait(int epoll, holdfast_readiness *ready, int capacity, int64_t nanoseconds) {
    enum { BATCH = 256 };
    struct epoll_event events[BATCH];
    int count = wait_for_events(epoll, events, capacity < BATCH ? capacity : BATCH, nanoseconds);
    if (count < 0) return errno == EINTR ? 0 : -errno;
    for (int each = 0; each < count; each++) {
        uint32_t seen = events[each].events;
        uint32_t events_of_ours = 0;
        if (seen & EPOLLIN) events_of_ours |= HOLDFAST_READABLE;
        if (seen & EPOLLOUT) events_of_ours |= HOLDFAST_WRITABLE;
        if (seen & EPOLLRDHUP) events_of_ours |= HOLDFAST_ENDED;
        if (seen & (EPOLLHUP | EPOLLERR)) events_of_ours |= HOLDFAST_ENDED | HOLDFAST_FAILED;
        ready[each] = (holdfast_readiness){events[each].data.u64, events_of_ours};
    }
    return count;
}

int holdfast_eventfd(void) {
    int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return descriptor < 0 ? -errno : descriptor;
}

void holdfast_eventfd_add(int descriptor, uint64_t count) {
    while (eventfd_write(descriptor, count) != 0 && errno == EINTR) {}
}

static bool is_ready(int descriptor, short events) {
    struct pollfd question = {.fd = descriptor, .events = events};
    return poll(&question, 1, 0) > 0 && (question.revents & events) != 0;
}

bool holdfast_is_readable(int descriptor) { return is_ready(descriptor, POLLIN); }
bool holdfast_is_writable(int descriptor) { return is_ready(descriptor, POLLOUT); }
