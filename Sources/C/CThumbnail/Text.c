// Extracts the text of PDFs and of zipped office files, for search. See ops/design/search.md.
#define _GNU_SOURCE
#include "Jobs.h"
#include "Records.h"
#include "Sandbox.h"
#include <ctype.h>
#include <dlfcn.h>
#include <fnmatch.h>
#include <iconv.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define DECLARE_FUNCTION(result, name, ...) static result (*name)(__VA_ARGS__);
#define RESOLVE_FUNCTION(result, name, ...) &&(name = dlsym(library, #name))

/// `PlainText.maxBytes`, and one byte that shows truncation.
static char text[(1 << 20) + 1];
static size_t text_count;

static bool is_full(void) { return text_count == sizeof text; }

/// Appends a byte. Each run of white space becomes one space.
static void append(char byte) {
    if ((unsigned char)byte <= ' ') byte = ' ';
    if (is_full() || (byte == ' ' && (text_count == 0 || text[text_count - 1] == ' '))) return;
    text[text_count++] = byte;
}

static enum status write_text(void) {
    bool is_written =
        write_record((struct bytes){"", 0}) && write_record((struct bytes){text, text_count});
    return is_written ? DONE : FAILED;
}

// MARK: PDF

/// The beginning of a `GError`.
struct error {
    unsigned domain;
    int code;
};
enum { poppler_error_encrypted = 1, poppler_form_field_text = 2 };
/// A `PopplerRectangle`.
struct box {
    double x1, y1, x2, y2;
};
/// The beginning of a `GList` of `PopplerFormFieldMapping`.
struct form_list {
    struct { struct box area; void *field; } *mapping;
    struct form_list *next;
};

#define POPPLER_FUNCTIONS(F) \
    F(void *, g_bytes_new_static, const void *start, size_t count) \
    F(void, g_free, void *) \
    F(void, g_object_unref, void *) \
    F(void *, poppler_document_new_from_bytes, void *, const char *password, struct error **) \
    F(int, poppler_document_get_n_pages, void *document) \
    F(void *, poppler_document_get_page, void *document, int index) \
    F(struct form_list *, poppler_page_get_form_field_mapping, void *page) \
    F(void, poppler_page_free_form_field_mapping, struct form_list *) \
    F(int, poppler_form_field_get_field_type, void *field) \
    F(char *, poppler_form_field_text_get_text, void *field) \
    F(int, poppler_page_get_text_layout, void *page, struct box **, unsigned *count) \
    F(unsigned char *, poppler_page_get_text, void *page)
POPPLER_FUNCTIONS(DECLARE_FUNCTION)

/// Whether there is more space between two characters than a word could contain.
static bool are_apart(struct box a, struct box b) {
    double gap = MAX(MAX(b.x1 - a.x2, a.x1 - b.x2), MAX(b.y1 - a.y2, a.y1 - b.y2));
    return gap > MAX(a.x2 - a.x1, a.y2 - a.y1) / 3;
}

/// Whether a character with a box begins here. The marks that Poppler puts around right-to-left
/// text, U+202A to U+202C, have none.
static bool has_box(const unsigned char *at) {
    return (at[0] & 0xc0) != 0x80
        && !(at[0] == 0xe2 && at[1] == 0x80 && at[2] >= 0xaa && at[2] <= 0xac);
}

/// Appends a page's text, and joins the words that are hyphenated between its lines.
static void append_page(void *page) {
    unsigned char *lines = poppler_page_get_text(page);
    if (lines == NULL) return;
    // Poppler puts no space between the cells of a table's row. Only their positions show it.
    struct box *boxes = NULL;
    unsigned box_count = 0, count = 0, index = 0;
    poppler_page_get_text_layout(page, &boxes, &box_count);
    for (const unsigned char *at = lines; *at; at++) count += has_box(at);
    for (const unsigned char *at = lines; *at; index += has_box(at++)) {
        bool follows_word = at > lines && (isalpha(at[-1]) || !isascii(at[-1]));
        if (follows_word && at[0] == '-' && at[1] == '\n' && (islower(at[2]) || !isascii(at[2]))) {
            at += 2;
            index += 2;
        } else if (count == box_count && index > 0 && has_box(at)) {
            if (are_apart(boxes[index - 1], boxes[index])) append(' ');
        }
        append((char)*at);
    }
    append(' ');
    g_free(boxes);
    g_free(lines);
}

/// Appends what has been typed into a page's form.
static void append_form(void *page) {
    struct form_list *list = poppler_page_get_form_field_mapping(page);
    for (struct form_list *each = list; each != NULL; each = each->next) {
        void *field = each->mapping->field;
        if (poppler_form_field_get_field_type(field) != poppler_form_field_text) continue;
        char *value = poppler_form_field_text_get_text(field);
        for (const char *at = value; at && *at; at++) append(*at);
        append(' ');
        g_free(value);
    }
    poppler_page_free_form_field_mapping(list);
}

enum status extract_pdf_text(void) {
    struct bytes file = map_file(STDIN_FILENO);
    if (file.count == 0) return FAILED;
    void *library = dlopen("libpoppler-glib.so.8", RTLD_LAZY | RTLD_LOCAL);
    if (!(library POPPLER_FUNCTIONS(RESOLVE_FUNCTION))) return refuse("poppler");
    // Forms need this converter, which is a library that can't be loaded in the sandbox.
    iconv_open("UTF-8", "UTF-16BE");
    // A PDF may use fonts and character maps that it doesn't contain.
    if (!enter_sandbox(READ_SYSTEM_FILES)) return UNSUPPORTED;
    struct error *error = NULL;
    void *document =
        poppler_document_new_from_bytes(g_bytes_new_static(file.start, file.count), NULL, &error);
    if (document == NULL)
        return error && error->code == poppler_error_encrypted ? refuse("password") : UNREADABLE;
    for (int i = 0; i < poppler_document_get_n_pages(document) && !is_full(); i++) {
        void *page = poppler_document_get_page(document, i);
        if (page == NULL) continue;
        append_page(page);
        append_form(page);
        g_object_unref(page);
    }
    return write_text();
}

// MARK: Office Open XML (ECMA-376), OpenDocument and EPUB

enum { archive_ok = 0, archive_warn = -20 };

#define ARCHIVE_FUNCTIONS(F) \
    F(void *, archive_read_new, void) \
    F(int, archive_read_support_format_zip, void *archive) \
    F(int, archive_read_open_memory, void *archive, const void *start, size_t count) \
    F(int, archive_read_next_header, void *archive, void **entry) \
    F(const char *, archive_entry_pathname, void *entry) \
    F(ssize_t, archive_read_data, void *archive, void *buffer, size_t count) \
    F(int, archive_read_free, void *archive)
#define EXPAT_FUNCTIONS(F) \
    F(void *, XML_ParserCreate, const char *encoding) \
    F(void, XML_SetUserData, void *parser, void *state) \
    F(void, XML_SetStartElementHandler, void *, void (*)(void *, const char *, const char **)) \
    F(void, XML_SetEndElementHandler, void *, void (*)(void *, const char *)) \
    F(void, XML_SetCharacterDataHandler, void *, void (*)(void *, const char *, int)) \
    F(void, XML_SetSkippedEntityHandler, void *, void (*)(void *, const char *, int)) \
    F(int, XML_Parse, void *parser, const char *start, int count, int is_final) \
    F(void, XML_ParserFree, void *parser)
ARCHIVE_FUNCTIONS(DECLARE_FUNCTION)
EXPAT_FUNCTIONS(DECLARE_FUNCTION)

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

/// The entries to read, and their elements that contain text. They are read in this order, so that
/// the numbers of a large sheet don't displace its words.
static const struct part {
    const char *pattern;
    const char *const *containers;
} parts[] = {
    {"META-INF/manifest.xml", NAMES(NULL)},
    {"content.xml", NAMES("p", "h")},
    {"styles.xml", NAMES("header", "footer")},
    {"@(word/document*|xl/sharedStrings|ppt/slides/*).xml", NAMES("t")},
    {"@(word/*|xl/comments*|ppt/notesSlides/*|*/diagrams/data*).xml", NAMES("t")},
    {"xl/worksheets/*.xml", NAMES("t", "v")},
    {"@(*|*/*|*/*/*|*/*/*/*).@(xhtml|html|htm)", NAMES("body")},
};

/// Only these elements separate words. Editors divide a word wherever its style or history changes.
static const char *const *const separators = NAMES(
    "p", "h", "si", "c", "tab", "ptab", "br", "cr", "noBreakHyphen", "s", "line-break", "note",
    "creator", "date", "title", "desc", "div", "li", "dt", "dd", "td", "th", "h1", "h2", "h3", "h4",
    "h5", "h6");
/// Deleted text, readings of Japanese words, copies for older programs, and embedded files.
static const char *const *const skipped = NAMES(
    "del", "moveFrom", "tracked-changes", "rPh", "rt", "ruby-text", "Fallback", "binary-data");

/// How much more XML may be inflated.
static ssize_t xml_bytes_left = 256 << 20;
static bool is_encrypted;

/// Where the parser is in an entry.
struct position {
    const struct part *part;
    int container_depth, skipped_depth;
};

static bool is_one_of(const char *const *names, const char *element) {
    const char *colon = strchr(element, ':'), *local = colon ? colon + 1 : element;
    for (; *names; names++)
        if (**names == *local && strcmp(*names, local) == 0) return true;
    return false;
}

/// Whether an element is a cell whose value is only an index into the shared strings.
static bool is_shared_cell(const char *element, const char **attributes) {
    if (!is_one_of(NAMES("c"), element)) return false;
    for (; *attributes; attributes += 2)
        if (strcmp(attributes[0], "t") == 0) return strcmp(attributes[1], "s") == 0;
    return false;
}

static void element_started(void *state, const char *element, const char **attributes) {
    struct position *at = state;
    is_encrypted |= is_one_of(NAMES("encryption-data"), element);
    if (at->skipped_depth || is_one_of(skipped, element) || is_shared_cell(element, attributes)) {
        at->skipped_depth++;
        return;
    }
    at->container_depth += is_one_of(at->part->containers, element);
    if (is_one_of(separators, element)) append(' ');
}

static void element_ended(void *state, const char *element) {
    struct position *at = state;
    if (at->skipped_depth) {
        at->skipped_depth--;
        return;
    }
    at->container_depth -= is_one_of(at->part->containers, element);
    if (is_one_of(separators, element)) append(' ');
}

static void text_found(void *state, const char *start, int count) {
    const struct position *at = state;
    if (at->skipped_depth || !at->container_depth) return;
    for (int i = 0; i < count; i++) append(start[i]);
}

/// Expat doesn't know XHTML's entities. Without a space, `&nbsp;` would join two words.
static void entity_skipped(void *state, const char *name, int is_parameter) {
    if (!is_parameter && strcmp(name, "shy") != 0) text_found(state, " ", 1);
}

/// Appends the text of the current entry. Returns false if it is damaged.
static bool read_entry(void *archive, const struct part *part) {
    // Expat 2.5 parses an unfinished tag again with each buffer.
    static char buffer[1 << 20];
    void *parser = XML_ParserCreate(NULL);
    if (parser == NULL) return false;
    struct position position = {.part = part};
    XML_SetUserData(parser, &position);
    XML_SetStartElementHandler(parser, element_started);
    XML_SetEndElementHandler(parser, element_ended);
    XML_SetCharacterDataHandler(parser, text_found);
    XML_SetSkippedEntityHandler(parser, entity_skipped);
    bool is_valid = true;
    for (ssize_t count = 1; is_valid && count > 0 && xml_bytes_left > 0 && !is_full();) {
        count = archive_read_data(archive, buffer, sizeof buffer);
        is_valid = count >= 0 && XML_Parse(parser, buffer, (int)count, count == 0);
        if (count > 0) xml_bytes_left -= count;
    }
    XML_ParserFree(parser);
    append(' ');
    return is_valid;
}

/// Returns the first part that matches a path, or `NULL`.
static const struct part *part_at(const char *path) {
    // Patterns take more than linear time.
    enum { max_path_bytes = 100 };
    if (path == NULL || strlen(path) > max_path_bytes) return NULL;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (fnmatch(parts[i].pattern, path, FNM_EXTMATCH | FNM_PATHNAME | FNM_CASEFOLD) == 0)
            return &parts[i];
    return NULL;
}

/// Appends the text of a part's entries. Returns false if something is damaged.
static bool read_part(struct bytes file, const struct part *part) {
    void *archive = archive_read_new(), *entry;
    if (archive == NULL) return false;
    archive_read_support_format_zip(archive);
    int result = archive_read_open_memory(archive, file.start, file.count);
    bool is_valid = true;
    while (result == archive_ok || result == archive_warn) {
        result = archive_read_next_header(archive, &entry);
        if (result != archive_ok && result != archive_warn) break;
        if (part_at(archive_entry_pathname(entry)) == part) is_valid &= read_entry(archive, part);
    }
    archive_read_free(archive);
    return is_valid && result >= archive_ok;
}

enum status extract_zip_text(void) {
    struct bytes file = map_file(STDIN_FILENO);
    if (file.count == 0) return FAILED;
    void *library = dlopen("libarchive.so.13", RTLD_LAZY | RTLD_LOCAL);
    if (!(library ARCHIVE_FUNCTIONS(RESOLVE_FUNCTION))) return refuse("archive");
    library = dlopen("libexpat.so.1", RTLD_LAZY | RTLD_LOCAL);
    if (!(library EXPAT_FUNCTIONS(RESOLVE_FUNCTION))) return refuse("archive");
    if (!enter_sandbox(COMPUTE)) return UNSUPPORTED;
    // Microsoft Office wraps an encrypted archive in a compound file (MS-OFFCRYPTO §2.3.4.4).
    if (file.count >= 4 && memcmp(file.start, "\xd0\xcf\x11\xe0", 4) == 0) {
        is_encrypted = memmem(file.start, file.count, u"EncryptedPackage", 32) != NULL;
        return is_encrypted ? refuse("password") : UNREADABLE;
    }
    bool is_valid = true;
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        is_valid &= read_part(file, &parts[i]);
        if (is_encrypted) return refuse("password");
    }
    // The padding marks the text as truncated.
    while (xml_bytes_left <= 0 && !is_full()) text[text_count++] = ' ';
    return is_valid || text_count > 0 ? write_text() : UNREADABLE;
}
