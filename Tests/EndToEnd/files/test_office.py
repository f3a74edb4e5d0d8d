"""Office files, converted by the real LibreOffice in its sandbox."""

import json
import os
import select
import socket
import subprocess

import pytest

from files.test_thumbnails import run
from support.cluster import PROGRAM, Cluster
from support.webdav import png

KINDS = ["text", "spreadsheet", "presentation"]
WORDS = "<text:p>Quarterly</text:p>"
CELL = f"<table:table-cell>{WORDS}</table:table-cell>"
BODIES = {
    "text": WORDS,
    "spreadsheet": f"<table:table><table:table-row>{CELL}</table:table-row></table:table>",
    "presentation": '<draw:page><draw:frame svg:width="9cm" svg:height="3cm">'
                    f"<draw:text-box>{WORDS}</draw:text-box></draw:frame></draw:page>"}
SUFFIXES = {"text": "docx doc odt", "spreadsheet": "xlsx xls ods", "presentation": "pptx ppt odp"}
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to mount a tmpfs")


def document(kind="text", body=None, head=""):
    """A flat OpenDocument file."""
    names = {name: name for name in ("office", "text", "table", "script")} | {"draw": "drawing", "svg": "svg-compatible"}
    spaces = " ".join(f'xmlns:{key}="urn:oasis:names:tc:opendocument:xmlns:{name}:1.0"' for key, name in names.items())
    return (f'<?xml version="1.0"?><office:document {spaces} xmlns:xlink="http://www.w3.org/1999/xlink" '
            'xmlns:ooo="http://openoffice.org/2004/office" xmlns:dom="http://www.w3.org/2001/xml-events" '
            'xmlns:of="urn:oasis:names:tc:opendocument:xmlns:of:1.2" '
            f'office:version="1.2" office:mimetype="application/vnd.oasis.opendocument.{kind}">{head}'
            f"<office:body><office:{kind}>{body or BODIES[kind]}</office:{kind}></office:body></office:document>").encode()


def row(*texts, attributes=""):
    cells = "".join(f"<table:table-cell><text:p>{text}</text:p></table:table-cell>" for text in texts)
    return f"<table:table-row {attributes}>{cells}</table:table-row>"


def workbook():
    """A spreadsheet with a hidden sheet, row and column, a merged cell that covers a value, and a comment."""
    styles = """<office:automatic-styles xmlns:style="urn:oasis:names:tc:opendocument:xmlns:style:1.0"
        xmlns:number="urn:oasis:names:tc:opendocument:xmlns:datastyle:1.0">
        <number:percentage-style style:name="N"><number:number number:decimal-places="1" number:min-integer-digits="1"/>
        <number:text>%</number:text></number:percentage-style>
        <style:style style:name="share" style:family="table-cell" style:data-style-name="N"/>
        <style:style style:name="off" style:family="table"><style:table-properties table:display="false"/></style:style>
        </office:automatic-styles>"""
    return document("spreadsheet", head=styles, body=f"""<table:table table:name="Année"><table:table-column/>
        <table:table-column table:visibility="collapse"/><table:table-column table:number-columns-repeated="2"/>
        <table:table-row><table:table-cell table:number-columns-spanned="3"><text:p>"Title"</text:p></table:table-cell>
        <table:covered-table-cell/><table:covered-table-cell><text:p>secret</text:p></table:covered-table-cell>
        {CELL}</table:table-row>{row("secret", attributes='table:visibility="collapse"')}
        <table:table-row><table:table-cell table:style-name="share" office:value-type="percentage" office:value="0.256">
        <office:annotation><text:p>secret</text:p></office:annotation></table:table-cell>
        <table:table-cell><text:p>secret</text:p></table:table-cell></table:table-row></table:table>
        <table:table table:name="secret" table:style-name="off">{row("secret")}</table:table>
        <table:table table:name="Long">{row(*"abcdefghijklmn", attributes='table:number-rows-repeated="2001"')}
        </table:table>""")


def text_of(pdf):
    return run("pdftotext", "-", "-", content=pdf).decode().strip()


@pytest.fixture
def convert(tmp_path):
    """Runs the process, and returns the PDF or the grid, the refusal, or an exit status other than 0.

    With `scratch`, it gets a tmpfs of its own with those options, which must be empty afterwards.
    """
    def convert(content, kind="text", scratch=None, before=":"):
        command = [PROGRAM, "thumbnail", "office", str([*KINDS, "grid"].index(kind))]
        if scratch:
            script = f'mount -t tmpfs -o {scratch} none /dev/shm; {before}; "$@"; test -z "$(ls -A /dev/shm)"'
            command = ["unshare", "--mount", "sh", "-ec", script, "-", *command]
        (tmp_path / "input").write_bytes(content)
        with open(tmp_path / "input") as file:
            result = subprocess.run(command, stdin=file, stdout=subprocess.PIPE, timeout=120,
                                    env={"MEMORY_BYTES": str(512 << 20)})
        return result.returncode or result.stdout[4:].removeprefix((len(result.stdout) - 8).to_bytes(4, "little"))
    return convert


@pytest.fixture
def export(tmp_path):
    """Converts a document to another format, without a sandbox."""
    def export(content, suffix):
        (tmp_path / "flat.xml").write_bytes(content)
        run("soffice", f"-env:UserInstallation={tmp_path.as_uri()}", "--convert-to", suffix, "--outdir", tmp_path,
            tmp_path / "flat.xml")
        return (tmp_path / f"flat.{suffix}").read_bytes()
    return export


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.ci
def test_writer_calc_and_impress_work_in_the_sandbox(convert, kind):
    assert "Quarterly" in text_of(convert(document(kind), kind))


@pytest.mark.long
@pytest.mark.parametrize("kind", KINDS)
def test_each_format_has_a_pdf_pages_and_a_thumbnail(tmp_path, export, kind):
    files = {suffix: export(document(kind), suffix) for suffix in SUFFIXES[kind].split()}
    (tmp_path / "node").mkdir()
    with Cluster(tmp_path / "node", nodes=1) as node:
        user = node.add_user()
        for suffix, content in files.items():
            file = "files/" + user.send("PUT", f"content/{user.name}/a.{suffix}", content, status=201)["id"]
            assert "Quarterly" in text_of(user.send("GET", f"{file}/pages/all"))
            for image in "pages/1", "thumbnail":
                assert user.send("GET", f"{file}/{image}").startswith((b"\xff\xd8", b"RIFF"))


@pytest.mark.parametrize("suffix", ["fods", *(pytest.param(each, marks=pytest.mark.long) for each in ("xlsx", "xls", "ods"))])
def test_a_grid_has_what_the_spreadsheet_shows(convert, export, suffix):
    grid = convert(workbook() if suffix == "fods" else export(workbook(), suffix), "grid")
    assert b"secret" not in grid
    first, long = json.loads(grid)["sheets"]
    assert first == {"name": "Année", "columns": [1, 3, 4], "is_truncated": False, "has_drawings": False, "rows": [
        {"number": 1, "cells": [{"column": 1, "text": '"Title"', "column_span": 3}, {"column": 4, "text": "Quarterly"}]},
        {"number": 3, "cells": [{"column": 1, "text": "25.6%", "is_number": True}]}]}
    assert (len(long["rows"]), len(long["columns"]), long["is_truncated"]) == (2000, 14, True)


def test_a_grid_says_where_it_was_cut(convert):
    def grid(*sheets):
        body = "".join(f"<table:table>{rows}</table:table>" for rows in sheets)
        return json.loads(convert(document("spreadsheet", body), "grid"))
    heavy = row("é" * 2000, attributes='table:number-rows-repeated="1500"')
    sheets = grid(row(*"a" * 100), row(*"a" * 101), row("a" + "é" * 2001), heavy, heavy)["sheets"]
    assert [sheet["is_truncated"] for sheet in sheets] == [False, True, True, False, True]
    assert sheets[2]["rows"][0]["cells"][0]["text"] == "a" + "é" * 2000 + "…"
    many = grid(*[row("a")] * 201)
    assert (len(many["sheets"]), many["is_truncated"]) == (200, True)


def linking_to(*urls):
    return document(body=WORDS + "".join(
        f'<text:p><draw:frame svg:width="2cm" svg:height="2cm"><draw:image xlink:href="{url}"/></draw:frame></text:p>'
        for url in urls))


def test_a_document_reaches_neither_local_files_nor_the_network(convert, tmp_path):
    (tmp_path / "secret.png").write_bytes(png(61, 43))
    with socket.create_server(("127.0.0.1", 0)) as server:
        pdf = convert(linking_to(f"{tmp_path.as_uri()}/secret.png", f"http://127.0.0.1:{server.getsockname()[1]}/a.png"))
        assert not select.select([server], [], [], 0)[0]
    assert "Quarterly" in text_of(pdf) and b"/Width 61" not in pdf


def test_a_macro_does_not_run(convert):
    macro = """<office:scripts><office:script script:language="ooo:Basic"><ooo:libraries>
        <ooo:library-embedded ooo:name="Standard"><ooo:module ooo:name="M"><ooo:source-code>
        Sub Main
        ThisComponent.Text.String = "Changed"
        End Sub
        </ooo:source-code></ooo:module></ooo:library-embedded></ooo:libraries></office:script>
        <office:event-listeners><script:event-listener script:language="ooo:script" script:event-name="dom:load"
        xlink:href="vnd.sun.star.script:Standard.M.Main?language=Basic&amp;location=document"/>
        </office:event-listeners></office:scripts>"""
    assert text_of(convert(document(head=macro))) == "Quarterly"


@pytest.mark.long
def test_a_password_is_told_apart_from_damage(convert, export):
    # Replaces the records INTERFACEHDR and INTERFACEEND by a FILEPASS with a key ([MS-XLS] 2.4.117).
    content = export(document("spreadsheet"), "xls").replace(
        bytes.fromhex("e1000200b004c10002000000e2000000"), bytes.fromhex("2f000600000012345678c10002000000"))
    assert convert(content, "spreadsheet") == b"!password"
    assert convert(export(document(), "docx")[:2000]) == 1
    assert convert(bytes(range(256))) == b"!damaged"


@pytest.mark.long
def test_a_lack_of_memory_is_not_damage(convert):
    assert convert(document(body='<text:p>a<text:s text:c="60000"/></text:p>' * 5_000)) == b"!memory"


@pytest.mark.long
@needs_root
def test_a_document_that_never_finishes_is_stopped(convert):
    cell = '<table:table-cell table:formula="of:=SUMPRODUCT(SIN(ROW([.$B$1:.$B$99999])*RAND()))"/>'
    body = "<table:table>" + f"<table:table-row>{cell}</table:table-row>" * 100_000 + "</table:table>"
    # On a busy machine, the clock runs out before the CPU time does.
    assert convert(document("spreadsheet", body), "spreadsheet", scratch="exec") in (b"!tooComplex", 2)


@needs_root
def test_the_folder_of_a_killed_conversion_is_removed(convert):
    assert text_of(convert(document(), scratch="exec", before="mkdir -p /dev/shm/holdfast-office-killed/a")) == "Quarterly"


@needs_root
@pytest.mark.parametrize("options", ["noexec", "ro", "size=1m"])
def test_an_unusable_scratch_folder_is_not_blamed_on_the_file(convert, options):
    assert convert(document(), scratch=options) == b"!scratch"
