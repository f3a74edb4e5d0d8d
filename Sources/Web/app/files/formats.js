// Generated from FileFormat.swift by `REWRITE=1 node Tests/Web/file-types.test.mjs`. Do not edit.

export const table = [
    "image image image image - jpg jpeg jpe jfif png gif webp image/jpeg image/png image/gif "
        + "image/webp",
    "image image image heif - avif image/avif",
    "image image image video - bmp image/bmp",
    "image image image - - svg image/svg+xml",
    "image image thumbnail image - jxl image/jxl",
    "image image pages image - tif tiff image/tiff",
    "image image pages heif - heic heif hif image/heic image/heif",
    "image image thumbnail raw - 3fr arw cr2 cr3 crw dcr dng erf iiq kdc mrw nef nrw orf pef "
        + "raf raw rw2 rwl sr2 srf srw",
    "image image thumbnail - - image/",
    "other image image - - ico",
    "video video video video - 3g2 3gp avi m2ts m4v mkv mov mp4 mpeg mpg mts ogv qt webm wmv "
        + "video/3gpp video/mp4 video/mpeg video/quicktime video/webm video/x-matroska "
        + "video/x-ms-wmv video/x-msvideo",
    "video video video - - video/",
    "audio audio audio - - aac aif aiff flac m4a m4b mp3 oga ogg opus wav wma audio/",
    "pdf pdf pdf pdf pdf pdf application/pdf",
    "document document office office zipped docm docx dotx odt ott",
    "document document office office converted doc fodt rtf",
    "document document - - zipped epub",
    "document document - - - pages",
    "document text markdown - plain markdown md text/markdown",
    "document text text - plain tex txt",
    "spreadsheet sheet office office zipped ods ots xlsm xlsx xltx",
    "spreadsheet sheet office office converted fods xls xlsb",
    "spreadsheet sheet table - plain csv tsv text/csv text/tab-separated-values",
    "spreadsheet sheet - - - numbers",
    "presentation slides office office zipped odp otp potx ppsx pptm pptx",
    "presentation slides office office converted fodp pps ppt",
    "presentation file text - - key",
    "archive archive - - - 7z bz2 gz rar tar tgz xz zip zst application/zip",
    "other text mail - plain eml mbox mht mhtml",
    "other text text - plain adoc bash bat bib c cc cfg cjs clj cmake conf cpp cs css cxx dart "
        + "diff el env erl ex exs go gradle h hpp hs htm html ics ini ipynb java jl js json "
        + "jsonl jsx kt kts less log lua m mjs mk ml mm nix org patch php pl pm properties proto "
        + "ps1 py r rb rs rst scala scss sh sql srt svelte swift tf toml ts tsx vb vcf vtt vue "
        + "xhtml xml yaml yml zig zsh text/ application/json application/xml",
];
