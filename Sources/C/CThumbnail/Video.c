#define _GNU_SOURCE
#include "Video.h"
#include "Sandbox.h"
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/// The status of a child that could not become ffmpeg. The dynamic loader uses it too.
static const int not_started = 127;

/// Replaces the process with ffmpeg. `filter` is a bitstream filter for the input, or `NULL`.
static void execute(char *filter) {
    char *const command[] = {
        "ffmpeg", "-nostdin", "-hide_banner", "-nostats", "-threads", "1", "-filter_threads", "1",
        // Playlists and other formats that refer to more files or to URLs are not among these.
        "-format_whitelist", "mov,matroska,avi,mpegts,mpeg,mpegvideo,asf,ogg,bmp_pipe",
        "-protocol_whitelist", "file",
        // ffmpeg 5 has no such filters for inputs, so the default repeats another option.
        filter ? "-bsf:v" : "-threads", filter ? filter : "1",
        // A pipe would not do, since the index of an MP4 file is often at its end.
        "-i", "/proc/self/fd/0",
        "-map", "0:V:0", "-frames:v", "1", "-threads", "1",
        // Makes the pixels square.
        "-vf", "scale=iw*sar:ih", "-c:v", "mjpeg", "-q:v", "2", "-f", "image2pipe", "pipe:1", NULL,
    };
    execve(FFMPEG_PATH, command, (char *[]){NULL});
}

/// Returns a sparse file of `size` bytes that begins and ends with the halves of `input`, or -1.
static int sparse_file(struct bytes input, int64_t size) {
    ssize_t head = (ssize_t)input.count / 2, tail = (ssize_t)input.count - head;
    int file = memfd_create("video", MFD_CLOEXEC);
    bool is_written = file >= 0 && pwrite(file, input.start, (size_t)head, 0) == head
        && pwrite(file, (const char *)input.start + head, (size_t)tail, size - tail) == tail;
    return is_written ? file : -1;
}

static enum status run(int video, char *filter, struct bytes *image, struct bytes *tags) {
    int frame = memfd_create("frame", MFD_CLOEXEC), text = memfd_create("tags", MFD_CLOEXEC);
    pid_t child = video < 0 || frame < 0 || text < 0 ? -1 : fork();
    if (child < 0) return FAILED;
    if (child == 0) {
        if (dup2(video, STDIN_FILENO) >= 0 && dup2(frame, STDOUT_FILENO) >= 0
            && dup2(text, STDERR_FILENO) >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0
            && enter_sandbox(RUN_FFMPEG))
            execute(filter);
        _exit(not_started);
    }
    int status;
    if (waitpid(child, &status, 0) != child) return FAILED;
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) return FAILED;
    if (WIFEXITED(status) && WEXITSTATUS(status) == not_started) return UNSUPPORTED;
    *image = map_file(frame);
    *tags = map_file(text);
    return DONE;
}

static bool contains(struct bytes text, const char *words) {
    return memmem(text.start, text.count, words, strlen(words)) != NULL;
}

enum status extract_frame(struct bytes *input, int64_t size, struct bytes *tags) {
    int video = sparse_file(*input, size);
    enum status status = run(video, NULL, input, tags);
    if (status != DONE || input->count > 0 || !contains(*tags, "Invalid color")) return status;
    // ffmpeg 7 refuses a reserved color matrix, which players ignore. 2 means "unspecified".
    char *filter = contains(*tags, "Video: hevc") ? "hevc_metadata=matrix_coefficients=2"
                                                  : "h264_metadata=matrix_coefficients=2";
    return run(video, filter, input, tags);
}
