"""Text from the real sandboxed process, and searches in it."""

import ctypes
import functools
import gzip
import io
import pathlib
import random
import re
import subprocess
import unicodedata
import urllib.parse
import zipfile

import pytest

from support.cluster import PROGRAM, Cluster, wait_for

MIB = 1 << 20


def zipped(entries):
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for name, xml in entries.items():
            archive.writestr(name, f"<root>{xml}</root>")
    return content.getvalue()


def pdf(stream, trailer=b""):
    """One page, with a form that is filled with "Zoë"."""
    return (b"%%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R/AcroForm<</Fields[5 0 R]>>>>endobj\n"
            b"2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n"
            b"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 400 400]/Contents 4 0 R/Annots[5 0 R]"
            b"/Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>endobj\n"
            b"4 0 obj<</Length %d>>stream\n%s\nendstream endobj\n"
            b"5 0 obj<</Subtype/Widget/FT/Tx/T(name)/Rect[0 0 50 9]/V<FEFF005A006F00EB>>>endobj\n"
            b"trailer<</Root 1 0 R%s>>" % (len(stream), stream, trailer))


# Each file's content and text.
DOCUMENTS = {
    "a.pdf": (pdf(b"BT /F 10 Tf 9 300 Td (Two in-) Tj 0 -12 Td (voices) Tj ET"), "Two invoices Zoë"),
    "table.pdf": (pdf(b"BT /F 10 Tf 9 300 Td" + b" (Invoice) Tj 200 0 Td (12) Tj -200 -30 Td" * 3 + b" ET"),
                  "Invoice 12 " * 3 + "Zoë"),
    "a.docx": (zipped({
        "word/footnotes.xml": "<w:p><w:t>footnote</w:t></w:p>", "word/header1.xml": "<w:p><w:t>header</w:t></w:p>",
        "word/media/é.png": "",
        "word/document.xml": """
            <w:p><w:r><w:t>In</w:t></w:r> <w:del><w:delText>old</w:delText><w:tab/></w:del>
            <w:smartTag><w:r><w:t>voices</w:t></w:r></w:smartTag><w:instrText>PAGE</w:instrText></w:p>
            <w:p><w:t>e</w:t><w:noBreakHyphen/><w:t>mail</w:t><wp:posOffset>7</wp:posOffset></w:p>
            <w:p><w:rt><w:t>とう</w:t></w:rt><w:t>東京</w:t></w:p>""",
    }), "Invoices e mail 東京 footnote header"),
    "a.xlsx": (zipped({
        "xl/worksheets/sheet1.xml": '<c t="s"><v>0</v></c><c><f>SUM(A1)</f><v>42</v></c><c><is><t>R&amp;D</t></is></c>',
        "xl/sharedStrings.xml": "<si><t>invoice</t></si><si><t>東京</t><rPh><t>トウキョウ</t></rPh></si>",
    }), "invoice 東京 42 R&D"),
    "a.epub": (zipped({
        "OEBPS/toc.ncx": "<text>contents</text>",
        "OEBPS/Text/1.xhtml": "<style>p{}</style><body><h1>One</h1><div><i>In</i>voices</div><li>due</li></body>",
    }), "One Invoices due"),
    "a.pptx": (zipped({
        "ppt/notesSlides/notesSlide1.xml": "<a:t>note</a:t>", "ppt/slideLayouts/slideLayout1.xml": "<a:t>Click</a:t>",
        "ppt/slides/slide1.xml": "<a:t>one</a:t><a:br/><a:t>invoice</a:t>",
    }), "one invoice note"),
    "a.odp": (zipped({
        "content.xml": """<text:tracked-changes><text:p>old</text:p></text:tracked-changes>
            <text:h>In<text:span>voiced</text:span></text:h><text:p>a<text:s/>b</text:p>""",
    }), "Invoiced a b"),
}


@pytest.fixture
def extract(tmp_path):
    """Runs the process, and returns the text, the refusal or the exit status."""
    def extract(content):
        (tmp_path / "input").write_bytes(content)
        with open(tmp_path / "input") as file:
            job = "pdf-text" if content.startswith(b"%PDF") else "zip-text"
            result = subprocess.run([PROGRAM, "thumbnail", job, "0"], stdin=file, capture_output=True, env={},
                                    timeout=60)
        return result.returncode or result.stdout.removeprefix(bytes(4))[4:].decode()
    return extract


def search(user, query):
    """Returns the files on all pages, by name."""
    found, path = {}, f"search?q={urllib.parse.quote(query)}&content=true&order=relevance"
    page = user.send("GET", path)
    while True:
        found |= {file["name"]: file for file in page["files"]}
        if not page["next_cursor"]:
            return found
        page = user.send("GET", f"{path}&cursor={page['next_cursor']}")


def wait_until_indexed(user, seconds):
    def is_indexed():
        page = user.send("GET", "search?q=nonesuch&content=true&order=relevance")
        return not page["unavailable"] and page["content"]["searched"] and not page["content"]["unindexed"]
    wait_for("the index", is_indexed, seconds)


@pytest.mark.parametrize("name", DOCUMENTS)
def test_extraction_gives_the_words_that_a_reader_sees(extract, name):
    content, text = DOCUMENTS[name]
    assert extract(content).strip() == text


def test_extraction_tells_a_password_from_damage(extract):
    encryption = b"/ID[(a)(a)]/Encrypt<</Filter/Standard/V 1/R 2/P -1/O(%s)/U(%s)>>" % (b"o" * 32, b"u" * 32)
    assert extract(pdf(b"", encryption)) == "!password"
    assert extract(zipped({"META-INF/manifest.xml": "<manifest:encryption-data/>"})) == "!password"
    assert extract(b"\xd0\xcf\x11\xe0" + "EncryptedPackage".encode("utf-16-le")) == "!password"
    for damaged in b"%PDF", b"PK", b"\xd0\xcf\x11\xe0", zipped({"content.xml": "<"}):
        assert extract(damaged) == 1


@pytest.mark.parametrize("filler, mebibytes", [("a", 2), pytest.param(" ", 257, marks=pytest.mark.long)])
def test_extraction_shows_that_it_stopped_at_a_limit(extract, filler, mebibytes):
    text = extract(zipped({"content.xml": f"<p>first {filler * mebibytes * MIB} last</p>"}))
    assert (text[:5], len(text), "last" in text) == ("first", MIB + 1, False)


@pytest.mark.ci
def test_a_word_is_found_in_every_format(user):
    files = {name: content for name, (content, _) in DOCUMENTS.items()}
    files |= {f"{encoding}.txt": "État: invoices".encode(encoding) for encoding in ("cp1252", "utf-16")}
    user.put_files(user.name, files | {"damaged.docx": b"invoice", "binary.txt": b"invoice\0"})
    wait_until_indexed(user, 60)
    found = search(user, "invoice")
    assert found.keys() == files.keys()
    assert [piece["text"] for piece in found["a.docx"]["snippet"] if piece["match"]] == ["Invoices"]
    assert search(user, "東京").keys() == {"a.docx", "a.xlsx"}
    assert search(user, '"etat invoice"').keys() == {"cp1252.txt", "utf-16.txt"}


def test_no_disk_has_a_word_of_an_indexed_file(tmp_path):
    def is_stored(word):
        return bool(subprocess.run(["grep", "-rlF", word, tmp_path], capture_output=True).stdout)

    with Cluster(tmp_path, nodes=1) as cluster:
        user = cluster.add_user()
        files = {"zebra.txt": b"narwhal", "b.pdf": pdf(b"BT /F 10 Tf 9 300 Td (narwhal) Tj ET")}
        user.put_files(user.name, files)
        wait_until_indexed(user, 60)
        assert search(user, "narwhal").keys() == files.keys()
        # Names aren't encrypted, which shows that the scan covers the metadata.
        assert is_stored("zebra.txt") and not is_stored("narwhal")


class PlainScan:
    """The rules of ops/design/search.md for phrases in Latin script, without an index."""

    def __init__(self, language="english"):
        self.language = language
        self.library = ctypes.CDLL("libstemmer.so")
        self.library.sb_stemmer_new.restype, self.library.sb_stemmer_stem.restype = ctypes.c_void_p, ctypes.c_char_p
        self.stemmer = ctypes.c_void_p(self.library.sb_stemmer_new(language.encode(), None))
        self.term = functools.cache(self.term)

    def term(self, word):
        spellings = str.maketrans(dict(zip("æđðıłøœ", "ae d d i l o oe".split(), strict=True)))

        def fold(text):
            return re.sub("[\u0300-\u036f]", "", unicodedata.normalize("NFKD", text.casefold())).translate(spellings)

        word = fold(word[:64]) if self.language == "english" else word[:64].lower()
        if self.language == "german":
            word = re.sub("(?<=[aou])(?<![aeiouq].)e", "", word)
        stem = self.library.sb_stemmer_stem(self.stemmer, word.encode(), len(word.encode()))
        return fold(stem.decode() or word).encode()

    def words(self, text):
        return re.findall(r"[^\W_²³¹¼½¾]+", text.replace("\xad", ""))

    def terms(self, text):
        return b" %s " % b" ".join(map(self.term, self.words(text)))


def manuals(count):
    """Returns plain documents in Latin script from this machine's packages."""
    roots = "/usr/share/doc", "/usr/share/perl", "/usr/include"
    paths = sorted(path for root in roots for path in pathlib.Path(root).rglob("*"))
    random.Random(1).shuffle(paths)
    texts = {}
    for path in filter(pathlib.Path.is_file, paths):
        text = (gzip.decompress if path.suffix == ".gz" else bytes)(path.read_bytes()).decode(errors="replace")
        # The index leaves out the markup of pages, JSON and mail.
        is_plain = not re.match(r"\s*[<{\[]|[\w-]+: |From ", text)
        if len(text) > 200 and is_plain and not re.search("[^\x01-\u024f\u2010-\u2027]", text):
            texts[text] = None
        if len(texts) == count:
            return [text.encode() for text in texts]
    raise AssertionError(f"only {len(texts)} documents are installed")


@pytest.mark.long
def test_results_are_those_of_a_plain_scan(user):
    files = {f"{number}.txt": content for number, content in enumerate(manuals(3_000))}
    for name, content in files.items():
        user.send("PUT", f"content/{user.name}/{name}", content, status=201)
    scan, generator = PlainScan(), random.Random(1)
    terms = {name: scan.terms(content[:MIB].decode(errors="ignore")) for name, content in files.items()}
    languages = ("german french spanish italian portuguese dutch swedish norwegian danish finnish hungarian romanian "
                 "turkish")
    scans = [scan, *map(PlainScan, languages.split())]

    def has_forms(text, phrase):
        """Whether consecutive words each have the stem of the phrase's word in some language."""
        return any(all(any(other.term(text[start + index]) == other.term(word) for other in scans)
                       for index, word in enumerate(phrase)) for start in range(len(text) - len(phrase) + 1))

    wait_until_indexed(user, 600)
    for content in generator.sample(list(files.values()), 100):
        words = [word for word in scan.words(content.decode()) if len(word) < 30]
        start = generator.randrange(len(words))
        phrases = generator.choice([words[start:start + 1], [" ".join(words[start:start + 3])], words[start::7][:2]])
        wanted = [scan.terms(phrase) for phrase in phrases]
        found = search(user, " ".join(f'"{phrase}"' for phrase in phrases))
        names = {name for name, file in found.items() if "snippet" not in file}
        assert all(phrases[0].split()[0].lower() in f"{user.name}/{name}" for name in names)
        expected = {name for name, text in terms.items() if all(phrase in text for phrase in wanted)}
        assert expected <= found.keys(), phrases
        for name in found.keys() - names - expected:
            text = scan.words(files[name][:MIB].decode(errors="ignore"))
            assert all(has_forms(text, scan.words(phrase)) for phrase in phrases), (name, phrases)
