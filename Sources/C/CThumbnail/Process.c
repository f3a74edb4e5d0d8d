// The entry point of the child process, which only chooses the job.
#include "CThumbnail.h"
#include "Jobs.h"
#include <string.h>
#include <unistd.h>

_Noreturn void holdfast_thumbnail_process(const char *job, int64_t number) {
    if (strcmp(job, "page") == 0) _exit(render_page(number));
    if (strcmp(job, "office") == 0) _exit(convert_office(number));
    if (strcmp(job, "pdf-text") == 0) _exit(extract_pdf_text());
    if (strcmp(job, "zip-text") == 0) _exit(extract_zip_text());
    _exit(create_thumbnails(job, number));
}
