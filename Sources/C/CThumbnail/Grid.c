// Reads the visible cells from a flat OpenDocument spreadsheet (OpenDocument 1.3, part 3, §9).
//
// LibreOffice has read the user's file and written this one, so the prefixes are known, and each
// cell's paragraphs hold its value as it is displayed. Equal neighbors are one element with a count
// of repeats: a sheet with one cell may end in a row that is repeated 1,048,575 times.
#define _GNU_SOURCE
#include "Grid.h"
#include <dlfcn.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/// The limits on rows, columns and cells apply to each sheet, and match those in `table.js`.
enum { max_sheets = 200, max_rows = 2000, max_columns = 100, max_cells = 30000 };
enum { max_text_bytes = 4000, max_repeats = 1 << 24 };
/// No row begins after this much output.
static const long max_bytes = 8 << 20;
/// Of a longer run of empty rows, only the first ones are shown.
enum { max_empty_rows = 10 };

#define XML_FUNCTIONS(F) \
    F(void *, xmlReaderForFile, const char *path, const char *encoding, int options) \
    F(int, xmlTextReaderRead, void *) \
    F(int, xmlTextReaderDepth, void *) \
    F(int, xmlTextReaderNodeType, void *) \
    F(int, xmlTextReaderIsEmptyElement, void *) \
    F(int, xmlTextReaderMoveToAttribute, void *, const char *name) \
    F(int, xmlTextReaderMoveToElement, void *) \
    F(const char *, xmlTextReaderConstName, void *) \
    F(const char *, xmlTextReaderConstValue, void *)
#define DECLARE_FUNCTION(result, name, ...) static result (*name)(__VA_ARGS__);
#define RESOLVE_FUNCTION(result, name, ...) &&(name = dlsym(library, #name))
XML_FUNCTIONS(DECLARE_FUNCTION)
enum { xml_element = 1, xml_end_element = 15 };
/// An image is one text node, which may exceed libxml2's default limit.
enum { xml_parse_huge = 1 << 19 };

static void *reader;
static bool has_failed;
static FILE *out;

static struct sheet {
    /// The numbers of the visible columns, counting from 1.
    long columns[max_columns];
    /// How many of them exist, and how many there are up to the last one with a value.
    int column_count, used_columns;
    long last_column, last_row;
    /// The empty rows that are written only if a value follows.
    long empty_rows[max_empty_rows];
    int empty_count, row_count, cell_count;
    bool is_truncated, has_drawings;
} sheet;

/// A cell with a value. The text may exceed the limit by the rest of a character and an ellipsis.
struct cell {
    char text[max_text_bytes + 8];
    int length, column;
    long row_span, column_span;
    bool is_number, is_cut;
};

// MARK: XML

/// Returns the depth of the current element for `next_child`, or -1 if it has no children.
static int enter(void) {
    return xmlTextReaderIsEmptyElement(reader) ? -1 : xmlTextReaderDepth(reader);
}

/// Advances to the next child of the element at `depth`, past whatever is left of the last one.
static bool next_child(int depth) {
    while (depth >= 0 && !has_failed) {
        has_failed = xmlTextReaderRead(reader) != 1;
        int found = xmlTextReaderDepth(reader);
        if (has_failed || found <= depth) break;
        if (found == depth + 1 && xmlTextReaderNodeType(reader) != xml_end_element) return true;
    }
    return false;
}

static bool is(const char *name) { return strcmp(xmlTextReaderConstName(reader), name) == 0; }

/// Returns an attribute, or "" if it is absent. The result is valid until the reader is used again.
static const char *attribute(const char *name) {
    if (xmlTextReaderMoveToAttribute(reader, name) != 1) return "";
    const char *value = xmlTextReaderConstValue(reader);
    xmlTextReaderMoveToElement(reader);
    return value == NULL ? "" : value;
}

/// Returns a count of repeats, spaces or merged cells, which is 1 by default.
static long count_of(const char *name) {
    long count = atol(attribute(name));
    return count < 1 ? 1 : count > max_repeats ? max_repeats : count;
}

static bool is_visible(void) {
    const char *visibility = attribute("table:visibility");
    return *visibility == 0 || strcmp(visibility, "visible") == 0;
}

static void write_string(const char *text) {
    putc('"', out);
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        if (*at < ' ' || *at == '"' || *at == '\\') fprintf(out, "\\u%04x", *at);
        else putc(*at, out);
    }
    putc('"', out);
}

// MARK: Cells

static void append(struct cell *cell, const char *text) {
    for (; text != NULL && *text && !cell->is_cut; text++) {
        cell->is_cut = cell->length >= max_text_bytes + ((*text & 0xc0) == 0x80 ? 3 : 0);
        if (!cell->is_cut) cell->text[cell->length++] = *text;
    }
    strcpy(cell->text + cell->length, cell->is_cut ? "…" : "");
}

/// Appends a paragraph, or a span or link in it. LibreOffice nests those at most three deep.
static void read_text(struct cell *cell) {
    for (int depth = enter(); next_child(depth);) {
        if (xmlTextReaderNodeType(reader) != xml_element)
            append(cell, xmlTextReaderConstValue(reader));
        else if (is("text:s"))
            for (long left = count_of("text:c"); left > 0 && !cell->is_cut; left--)
                append(cell, " ");
        else if (is("text:tab")) append(cell, "\t");
        else if (is("text:line-break")) append(cell, "\n");
        else read_text(cell);
    }
}

/// Reads a cell's own paragraphs, and so leaves out those of its comment and its drawings.
static void read_cell(struct cell *cell) {
    cell->length = 0;
    cell->is_cut = false;
    const char *type = attribute("office:value-type");
    cell->is_number = *type != 0 && strcmp(type, "string") != 0;
    cell->row_span = count_of("table:number-rows-spanned");
    cell->column_span = count_of("table:number-columns-spanned");
    for (int depth = enter(), paragraphs = 0; next_child(depth);) {
        if (strncmp(xmlTextReaderConstName(reader), "draw:", 5) == 0) sheet.has_drawings = true;
        if (!is("text:p")) continue;
        if (paragraphs++ > 0) append(cell, "\n");
        read_text(cell);
    }
}

/// Reads the values in a row's visible columns, and returns their number.
static int read_cells(struct cell cells[max_columns]) {
    int count = 0, index = 0;
    long last = 0;
    for (int depth = enter(); next_child(depth);) {
        // A cell under a merged one may still have a value, which isn't shown.
        bool is_covered = is("table:covered-table-cell");
        if (!is_covered && !is("table:table-cell")) continue;
        last += count_of("table:number-columns-repeated");
        struct cell cell;
        read_cell(&cell);
        bool has_value = cell.length > 0 && !is_covered;
        for (; index < sheet.column_count && sheet.columns[index] <= last; index++) {
            if (!has_value) continue;
            cell.column = index;
            cells[count++] = cell;
            sheet.is_truncated |= cell.is_cut;
        }
        if (has_value && index == max_columns && last > sheet.columns[index - 1])
            sheet.is_truncated = true;
    }
    return count;
}

// MARK: Sheets

static void write_row(long number, const struct cell *cells, int count) {
    fprintf(out, "%s{\"number\":%ld,\"cells\":[", sheet.row_count++ > 0 ? "," : "", number);
    for (const struct cell *cell = cells; cell < cells + count; cell++) {
        fprintf(out, "%s{\"column\":%ld,\"text\":", cell > cells ? "," : "",
            sheet.columns[cell->column]);
        write_string(cell->text);
        if (cell->is_number) fputs(",\"is_number\":true", out);
        if (cell->row_span > 1) fprintf(out, ",\"row_span\":%ld", cell->row_span);
        if (cell->column_span > 1) fprintf(out, ",\"column_span\":%ld", cell->column_span);
        putc('}', out);
        if (cell->column >= sheet.used_columns) sheet.used_columns = cell->column + 1;
    }
    fputs("]}", out);
    sheet.cell_count += count;
}

static void read_row(void) {
    static struct cell cells[max_columns];
    long number = sheet.last_row + 1;
    sheet.last_row += count_of("table:number-rows-repeated");
    if (!is_visible()) return;
    int count = read_cells(cells);
    for (; count == 0 && number <= sheet.last_row && sheet.empty_count < max_empty_rows; number++)
        sheet.empty_rows[sheet.empty_count++] = number;
    for (; count > 0 && number <= sheet.last_row; number++) {
        if (sheet.row_count + sheet.empty_count >= max_rows || sheet.cell_count >= max_cells
            || ftell(out) >= max_bytes) {
            sheet.is_truncated = true;
            return;
        }
        for (int i = 0; i < sheet.empty_count; i++) write_row(sheet.empty_rows[i], cells, 0);
        sheet.empty_count = 0;
        write_row(number, cells, count);
    }
}

static void read_column(void) {
    long number = sheet.last_column + 1;
    sheet.last_column += count_of("table:number-columns-repeated");
    if (!is_visible()) return;
    for (; number <= sheet.last_column && sheet.column_count < max_columns; number++)
        sheet.columns[sheet.column_count++] = number;
}

/// Reads a sheet, or a group of its rows or columns. LibreOffice nests groups at most eight deep.
static void read_group(void) {
    for (int depth = enter(); next_child(depth);) {
        if (is("table:table-column")) read_column();
        else if (is("table:table-row")) read_row();
        else if (is("table:shapes")) sheet.has_drawings = true;
        else if (is("table:table-row-group") || is("table:table-header-rows")
            || is("table:table-column-group") || is("table:table-header-columns"))
            read_group();
    }
}

static void write_sheet(void) {
    sheet = (struct sheet){0};
    fputs("{\"name\":", out);
    struct cell name = {0};
    append(&name, attribute("table:name"));
    write_string(name.text);
    fputs(",\"rows\":[", out);
    read_group();
    fputs("],\"columns\":[", out);
    for (int i = 0; i < sheet.used_columns; i++)
        fprintf(out, "%s%ld", i > 0 ? "," : "", sheet.columns[i]);
    fprintf(out, "],\"is_truncated\":%s,\"has_drawings\":%s}",
        sheet.is_truncated ? "true" : "false", sheet.has_drawings ? "true" : "false");
}

/// A search tree with the names of the styles that hide a sheet.
static void *hidden_styles;

static int compare(const void *a, const void *b) { return strcmp(a, b); }

static void read_styles(void) {
    for (int depth = enter(); next_child(depth);) {
        if (!is("style:style") || strcmp(attribute("style:family"), "table") != 0) continue;
        char *name = strdup(attribute("style:name"));
        for (int style = enter(); next_child(style);)
            if (is("style:table-properties") && strcmp(attribute("table:display"), "false") == 0)
                has_failed |= name == NULL || tsearch(name, &hidden_styles, compare) == NULL;
    }
}

static void write_workbook(void) {
    int count = 0;
    fputs("{\"sheets\":[", out);
    for (int depth = enter(); next_child(depth);) {
        if (!is("table:table") || tfind(attribute("table:style-name"), &hidden_styles, compare))
            continue;
        if (++count > max_sheets) break;
        if (count > 1) putc(',', out);
        write_sheet();
    }
    fprintf(out, "],\"is_truncated\":%s}", count > max_sheets ? "true" : "false");
}

bool write_grid(void *library, const char *input, const char *output) {
    if (!(library XML_FUNCTIONS(RESOLVE_FUNCTION))) return false;
    reader = xmlReaderForFile(input, NULL, xml_parse_huge);
    out = fopen(output, "w");
    if (reader == NULL || out == NULL || xmlTextReaderRead(reader) != 1) return false;
    for (int depth = enter(); next_child(depth);) {
        if (is("office:automatic-styles")) read_styles();
        if (!is("office:body")) continue;
        for (int body = enter(); next_child(body);) {
            if (!is("office:spreadsheet")) continue;
            write_workbook();
            return !has_failed && !ferror(out) && fclose(out) == 0;
        }
    }
    return false;
}
