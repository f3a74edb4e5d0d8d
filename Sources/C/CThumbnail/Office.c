// Converts an office file to PDF, or a spreadsheet to a grid. LibreOffice runs in a sandboxed
// child. Its parent parses nothing: it watches the time and the scratch folder, and removes the
// folder however the child ends.
#define _GNU_SOURCE
#include "Grid.h"
#include "Jobs.h"
#include "Memory.h"
#include "Records.h"
#include "Sandbox.h"
#include "Scratch.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PROGRAM "/usr/lib/libreoffice/program"
#define OUTPUT "output"
#define FLAT_OUTPUT "output.fods"

/// LibreOffice detects the format by the content. The extension only decides who opens HTML or
/// plain text, which many programs export under such names.
static const struct component {
    const char *package, *library, *input;
    bool writes_grid;
} components[] = {
    {"writer", PROGRAM "/libswlo.so", "document.doc"},
    {"calc", PROGRAM "/libsclo.so", "document.xls"},
    {"impress", PROGRAM "/libsdlo.so", "document.ppt"},
    {"calc", PROGRAM "/libsclo.so", "document.xls", .writes_grid = true},
};

#define HIDE_WINDOW(id) \
    "<item oor:path='/org.openoffice.Office.Views/Windows'><node oor:name='" id "' " \
    "oor:op='replace'><prop oor:name='Visible'><value>false</value></prop></node></item>"

static const char settings[] =
    "<oor:items xmlns:oor='http://openoffice.org/2001/registry'>"
    "<item oor:path='/org.openoffice.Office.Common/Security/Scripting'>"
    "<prop oor:name='DisableMacrosExecution'><value>true</value></prop></item>"
    // With a new profile, LibreOffice 7.4 would test its graphics first, for more than a second.
    "<item oor:path='/org.openoffice.Setup/Product'>"
    "<prop oor:name='ooSetupLastVersion'><value>99.0</value></prop></item>"
    // The formula bar and the sidebar. Debian 12's packages without a GUI lack their layout files,
    // and would load no spreadsheet.
    HIDE_WINDOW("26100") HIDE_WINDOW("10336") "</oor:items>";

static const size_t max_output_bytes = 32 << 20;
/// With this much memory, LibreOffice starts unless its installation is broken.
static const size_t start_bytes = 256 << 20;
/// Less than the edge waits, so that the folder gets removed.
static const time_t timeout_seconds = 80;
static const int poll_milliseconds = 20;

/// The child's exit statuses. LibreOffice itself exits with others.
enum { converted = 40, needs_password, unknown_format };
/// The child writes a byte to a pipe at each stage. A document can't take those back, so it can't
/// make the edge believe that a package is missing.
enum stage { FORKED, CONFINED, STARTED };

/// The beginnings of the structures in LibreOfficeKit.h, which are stable since LibreOffice 6.0.
/// The header's package would bring GTK.
struct document {
    const struct {
        size_t size;
        void *destroy;
        int (*save_as)(struct document *, const char *url, const char *format, const char *options);
    } *calls;
};
struct kit {
    const struct {
        size_t size;
        void *destroy, *load, *get_error;
        struct document *(*load_with_options)(struct kit *, const char *url, const char *options);
        void *free_error;
        void (*register_callback)(struct kit *, void (*)(int, const char *, void *), void *);
        void *get_filter_types;
        void (*set_optional_features)(struct kit *, unsigned long long features);
    } *calls;
};
enum { feature_password = 1, callback_password = 20 };

static void notified(int type, const char *payload, void *context) {
    if (type == callback_password) _exit(needs_password);
}

/// The scratch folder. It is set only in the child.
static char *home;
/// The handle of LibreOffice's library. It is set only in the child.
static void *library;

/// Replaces glibc's function for the whole program, but differs from it only in the child.
/// LibreOffice doesn't start without an account. A container's user may have none, and a document
/// must not be able to include /etc/passwd.
__attribute__((visibility("default"), used)) int getpwuid_r(
    uid_t user, struct passwd *entry, char *buffer, size_t size, struct passwd **found) {
    if (home == NULL) {
        __typeof__(getpwuid_r) *original = dlsym(RTLD_NEXT, "getpwuid_r");
        return original(user, entry, buffer, size, found);
    }
    *entry = (struct passwd){"holdfast", "", user, getgid(), "", home, ""};
    *found = entry;
    return 0;
}

static bool write_file(int folder, const char *name, struct bytes content) {
    int file = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL, 0600);
    return write(file, content.start, content.count) == (ssize_t)content.count && close(file) == 0;
}

/// Starts LibreOffice with a new profile in `folder`, which is the current one.
static struct kit *start_kit(const char *folder) {
    struct bytes text = {settings, strlen(settings)};
    if (mkdir("user", 0700) != 0 || !write_file(AT_FDCWD, "user/registrymodifications.xcu", text))
        return NULL;
    home = strdup(folder);
    setenv("HOME", folder, 1);
    setenv("TMPDIR", folder, 1);
    setenv("LC_ALL", "C.UTF-8", 1);
    // Each thread's stack counts as memory.
    setenv("MAX_CONCURRENCY", "1", 1);
    setenv("SAL_DISABLE_OPENCL", "1", 1);
    library = dlopen(PROGRAM "/libmergedlo.so", RTLD_LAZY);
    if (library == NULL) library = dlopen(PROGRAM "/libsofficeapp.so", RTLD_LAZY);
    struct kit *(*start)(const char *program, const char *profile) =
        library == NULL ? NULL : dlsym(library, "libreofficekit_hook_2");
    char profile[128];
    snprintf(profile, sizeof profile, "file://%s", folder);
    return start == NULL ? NULL : start(PROGRAM, profile);
}

/// Whether a file is a zip archive, a compound file, RTF or text. LibreOffice would lay out any
/// other bytes as text too.
static bool is_known(struct bytes file) {
    static const char *const starts[] = {"PK", "\xd0\xcf", "{\\", "\xff\xfe"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
        if (file.count >= 2 && memcmp(file.start, starts[i], 2) == 0) return true;
    return memchr(file.start, 0, file.count) == NULL;
}

/// LibreOffice can't decrypt these, so it asks for no password ([MS-PPT] 2.3.2, headerToken).
static bool is_encrypted_ppt(struct bytes file) {
    return memmem(file.start, file.count, "\x14\0\0\0\xdf\xc4\xd1\xf3", 8) != NULL;
}

/// The rest of the job's memory is for the scratch folder.
static size_t child_memory_bytes(void) { return allowed_memory_bytes() / 4 * 3; }

/// The body of the child. Returns its exit status.
static int convert(const struct scratch *scratch, const struct component *component, int stages) {
    const char *input = component->input;
    int nothing = open("/dev/null", O_RDWR);
    if (dup2(nothing, STDIN_FILENO) < 0 || dup2(nothing, STDOUT_FILENO) < 0
        || fchdir(scratch->folder) != 0 || close(scratch->folder) != 0
        || !enter_office_sandbox(scratch->path, child_memory_bytes())
        || write(stages, "", 1) != 1)
        return FAILED;
    struct bytes file = map_file(open(input, O_RDONLY));
    if (!is_known(file)) return unknown_format;
    struct kit *kit = start_kit(scratch->path);
    if (kit == NULL || write(stages, "", 1) != 1) return FAILED;
    // LibreOffice's handlers would hide why the process ended.
    for (int number = 1; number <= SIGSYS; number++)
        if (number != SIGPIPE) signal(number, SIG_DFL);
    kit->calls->register_callback(kit, notified, NULL);
    kit->calls->set_optional_features(kit, feature_password);
    char url[128];
    snprintf(url, sizeof url, "file://%s/%s", scratch->path, input);
    // In a batch, dialogs are cancelled instead of waiting.
    struct document *document = kit->calls->load_with_options(kit, url, "Batch=true");
    // In LibreOffice 25, a batch doesn't ask for a password either. Dialogs stay cancelled.
    if (document == NULL) document = kit->calls->load_with_options(kit, url, "");
    if (document == NULL) return is_encrypted_ppt(file) ? needs_password : FAILED;
    if (component->writes_grid) {
        snprintf(url, sizeof url, "file://%s/" FLAT_OUTPUT, scratch->path);
        bool is_saved = document->calls->save_as(document, url, "fods", NULL);
        return is_saved && write_grid(library, FLAT_OUTPUT, OUTPUT) ? converted : FAILED;
    }
    snprintf(url, sizeof url, "file://%s/" OUTPUT, scratch->path);
    return document->calls->save_as(document, url, "pdf", NULL) ? converted : FAILED;
}

/// How a conversion ended: with a refusal, or else with a status.
struct outcome {
    enum status status;
    const char *refusal;
};

static time_t now_seconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

/// Waits for the child, and kills it if it exceeds a limit.
static struct outcome supervise(pid_t child, int stages, const struct scratch *scratch) {
    time_t deadline = now_seconds() + timeout_seconds;
    int status;
    bool lacks_memory = false;
    for (pid_t ended; (ended = waitpid(child, &status, WNOHANG)) != child;) {
        if (ended < 0) return (struct outcome){FAILED};
        lacks_memory |= kill_if_larger(child, child_memory_bytes(), 0);
        bool is_large = scratch_exceeds(scratch, child, allowed_memory_bytes() / 4);
        // Without space, LibreOffice would leave out images, or call the file damaged.
        if (is_large || scratch_is_full(scratch) || now_seconds() >= deadline) {
            kill(child, SIGKILL);
            waitpid(child, NULL, 0);
            return (struct outcome){FAILED, is_large ? "tooLarge" : NULL};
        }
        // The pipe closes when the child begins to exit.
        if (poll(&(struct pollfd){.fd = stages}, 1, poll_milliseconds) != 0) usleep(5000);
    }
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    if (scratch_is_full(scratch)) return (struct outcome){FAILED};
    if (code == converted) return (struct outcome){DONE};
    if (code == needs_password) return (struct outcome){.refusal = "password"};
    if (code == unknown_format) return (struct outcome){.refusal = "damaged"};
    int cause = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (cause == SIGKILL && lacks_memory) return (struct outcome){.refusal = "memory"};
    if (cause == SIGXCPU) return (struct outcome){.refusal = "tooComplex"};
    return (struct outcome){cause == SIGKILL || cause == SIGTERM ? FAILED : UNREADABLE};
}

/// Whether the child came close to its limit. LibreOffice doesn't say that an allocation failed.
static bool child_lacked_memory(void) {
    struct rusage usage;
    return getrusage(RUSAGE_CHILDREN, &usage) == 0
        && (size_t)usage.ru_maxrss << 10 > child_memory_bytes() / 4 * 3;
}

static struct outcome run(const struct component *component, const struct scratch *scratch) {
    struct bytes input = map_file(STDIN_FILENO);
    if (input.count == 0) return (struct outcome){UNREADABLE};
    if (scratch_is_full(scratch)) return (struct outcome){.refusal = "scratch"};
    int stages[2];
    if (!write_file(scratch->folder, component->input, input) || pipe(stages) != 0)
        return (struct outcome){FAILED};
    pid_t parent = getpid(), child = fork_measurable();
    if (child < 0) return (struct outcome){FAILED};
    if (child == 0) {
        close(stages[0]);
        bool is_watched = prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
        _exit(is_watched ? convert(scratch, component, stages[1]) : FAILED);
    }
    close(stages[1]);
    struct outcome outcome = supervise(child, stages[0], scratch);
    if (outcome.status != UNREADABLE) return outcome;
    ssize_t stage = read(stages[0], (char[STARTED]){0}, STARTED);
    if (stage == FORKED) outcome.status = UNSUPPORTED;
    if (stage == CONFINED && allowed_memory_bytes() >= start_bytes)
        outcome.refusal = component->package;
    if (stage == STARTED && child_lacked_memory()) outcome.refusal = "memory";
    return outcome;
}

enum status convert_office(int64_t number) {
    if ((uint64_t)number >= sizeof components / sizeof components[0]) return FAILED;
    const struct component *component = &components[number];
    if (access(component->library, R_OK) != 0) return refuse(component->package);
    struct scratch scratch;
    if (!create_scratch(&scratch)) return refuse("scratch");
    struct outcome outcome = run(component, &scratch);
    struct bytes output = map_file(openat(scratch.folder, OUTPUT, O_RDONLY | O_NOFOLLOW));
    // Before any output, which ends this process if the edge is gone.
    remove_scratch(&scratch);
    if (outcome.refusal != NULL) return refuse(outcome.refusal);
    if (outcome.status != DONE) return outcome.status;
    if (output.count > max_output_bytes) return refuse("tooLarge");
    const char *start = component->writes_grid ? "{\"sh" : "%PDF";
    if (output.count < 4 || memcmp(output.start, start, 4) != 0) return UNREADABLE;
    return write_record((struct bytes){"", 0}) && write_record(output) ? DONE : FAILED;
}
