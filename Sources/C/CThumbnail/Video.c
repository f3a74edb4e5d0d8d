#define _GNU_SOURCE
#include "Video.h"
#include "Sandbox.h"
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/// The status of a child that could not become ffmpeg. The dynamic loader uses it too.
static const int not_started = 127;

/// Logs the frame's color space, makes its pixels square and RGB, and fits it into the largest
/// thumbnail. The argument is the color matrix.
#define FILTERS(matrix) \
    "showinfo=checksum=0,scale=w='max(1,min(iw*sar,2048*min(1,dar)))'" \
    ":h='max(1,min(ih,2048/max(1,dar)))':flags=bicubic+accurate_rnd+full_chroma_int" \
    ":in_color_matrix=" matrix ",format=rgb24"

/// Replaces the process with ffmpeg. `filter` is a bitstream filter for the input, or `NULL`.
static void execute(char *filter, char *frame_filters) {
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
        "-vf", frame_filters, "-c:v", "png", "-compression_level", "0", "-f", "image2pipe",
        "pipe:1", NULL,
    };
    execve(FFMPEG_PATH, command, (char *[]){"MALLOC_ARENA_MAX=1", NULL});
}

/// Returns a sparse file of `size` bytes that begins and ends with the halves of `input`, or -1.
static int sparse_file(struct bytes input, int64_t size) {
    ssize_t head = (ssize_t)input.count / 2, tail = (ssize_t)input.count - head;
    int file = memfd_create("video", MFD_CLOEXEC);
    bool is_written = file >= 0 && pwrite(file, input.start, (size_t)head, 0) == head
        && pwrite(file, (const char *)input.start + head, (size_t)tail, size - tail) == tail;
    return is_written ? file : -1;
}

static enum status run(
    int video, char *filter, char *frame_filters, struct bytes *image, struct bytes *tags) {
    int frame = memfd_create("frame", MFD_CLOEXEC), text = memfd_create("tags", MFD_CLOEXEC);
    pid_t child = video < 0 || frame < 0 || text < 0 ? -1 : fork();
    if (child < 0) return FAILED;
    if (child == 0) {
        if (dup2(video, STDIN_FILENO) >= 0 && dup2(frame, STDOUT_FILENO) >= 0
            && dup2(text, STDERR_FILENO) >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0
            && enter_sandbox(RUN_FFMPEG))
            execute(filter, frame_filters);
        _exit(not_started);
    }
    int status;
    if (waitpid(child, &status, 0) != child) return FAILED;
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) return FAILED;
    if (WIFEXITED(status) && WEXITSTATUS(status) == FAILED) return FAILED;
    if (WIFEXITED(status) && WEXITSTATUS(status) == not_started) return UNSUPPORTED;
    *image = map_file(frame);
    *tags = map_file(text);
    close(frame);
    close(text);
    return DONE;
}

static bool contains(struct bytes text, const char *words) {
    return memmem(text.start, text.count, words, strlen(words)) != NULL;
}

/// Whether the frame is in high definition and names no color matrix. Players then assume BT.709,
/// but ffmpeg BT.601, which shifts reds and greens.
static bool is_untagged_hd(struct bytes tags) {
    const char *format = memmem(tags.start, tags.count, " fmt:yuv", 8);
    if (format == NULL || !contains(tags, " color_space:unknown")) return false;
    char line[128] = "";
    size_t rest = tags.count - (size_t)(format - (const char *)tags.start);
    memcpy(line, format, rest < sizeof line ? rest : sizeof line - 1);
    const char *size = strstr(line, " s:");
    int width, height;
    return size != NULL && sscanf(size, " s:%5dx%5d", &width, &height) == 2
        && (width >= 1280 || height >= 1280 || (width >= 720 && height >= 720));
}

struct color_space frame_color_space(struct bytes tags) {
    // Known bug: ops/reference/known-bugs.md#dolby-vision-thumbnails
    return (struct color_space){
        contains(tags, " color_primaries:bt2020") ? primaries_bt2020
            : contains(tags, " color_primaries:smpte432") ? primaries_p3 : 0,
        contains(tags, " color_trc:smpte2084") ? transfer_pq
            : contains(tags, " color_trc:arib-std-b67") ? transfer_hlg : 0};
}

enum status extract_frame(struct bytes *input, int64_t size, struct bytes *tags) {
    int video = sparse_file(*input, size);
    char *filter = NULL;
    enum status status = run(video, filter, FILTERS("auto"), input, tags);
    if (status == DONE && input->count == 0 && contains(*tags, "Invalid color")) {
        // ffmpeg 7 refuses a reserved color matrix, which players ignore. 2 means "unspecified".
        filter = contains(*tags, "Video: hevc") ? "hevc_metadata=matrix_coefficients=2"
                                                : "h264_metadata=matrix_coefficients=2";
        status = run(video, filter, FILTERS("auto"), input, tags);
    }
    if (status == DONE && is_untagged_hd(*tags))
        status = run(video, filter, FILTERS("bt709"), input, tags);
    // The next decoder could fill the file's hole by mapping it.
    close(video);
    return status;
}
