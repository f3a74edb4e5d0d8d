// The jobs of the child process. Each enters its own sandbox.
#pragma once
#include "Records.h"

enum status create_thumbnails(const char *format, int64_t size);
enum status render_page(int64_t number);
enum status convert_office(int64_t component);
enum status extract_pdf_text(void);
enum status extract_zip_text(void);
