"""The timeline's API, with the real decoder."""

import json
import struct
import subprocess

from support.cluster import wait_for
from support.webdav import png


def jpeg(date):
    """A JPEG that is stored as 30 by 20 pixels, and was taken upright in the time zone +09:00."""
    def entry(*fields):
        return struct.pack("<HHII", *fields)

    exif = (b"Exif\0\0II*\0" + struct.pack("<IH", 8, 3) + struct.pack("<HHI4s", 0x110, 2, 4, b"D70")
            + entry(0x112, 3, 1, 6) + entry(0x8769, 4, 1, 50) + bytes(4)
            + struct.pack("<H", 2) + entry(0x9003, 2, 20, 80) + entry(0x9011, 2, 7, 100) + bytes(4)
            + date + b"\0+09:00\0")
    image = subprocess.check_output(["vips", "black", ".jpg[strip]", "30", "20"])
    return b"\xff\xd8\xff\xe1" + struct.pack(">H", len(exif) + 2) + exif + image[2:]


def upload(user, path, content):
    return user.send("PUT", f"content/{user.name}/{path}?parents=true", content, status=201)


def timeline(user, query=""):
    return {file["name"]: file for file in user.send("GET", f"photos?utc_offset=-480{query}")["files"]}


def test_photos_have_wall_clock_dates_from_tags_sidecars_and_names(user, tmp_path):
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=32x18:d=1.2", "-c:v", "mpeg4",
                    "-metadata", "creation_time=2015-01-01T02:00:00Z", tmp_path / "clip.mp4"], check=True)
    sidecar = {"creationTime": {"timestamp": "1500000000"}, "photoTakenTime": {"timestamp": "1262376000"}}
    for name, content in {
        "20200202_020202.jpg": jpeg(b"2015:01:01 07:30:00"), "clip.mp4": (tmp_path / "clip.mp4").read_bytes(),
        "IMG_20141224_180000.jpg": jpeg(b"0000:00:00 00:00:00"), "scan(1).png": png(4, 4),
        "scan.png.supplemental-metadata(1).json": json.dumps(sidecar).encode(),
    }.items():
        upload(user, name, content)
    dates = ["2015-01-01T07:30", "2014-12-31T18:00", "2014-12-24T18:00", "2010-01-01T12:00"]
    wait_for("the dates", lambda: [file["taken_at"][:16] for file in timeline(user).values()] == dates)

    photo, video, *_ = timeline(user).values()
    assert [photo[key] for key in ("width", "height", "color", "camera")] == [20, 30, "#000000", "D70"]
    assert video["duration_ms"] == 1200
    months = user.send("GET", "photos/months?utc_offset=-480")["months"]
    assert [(each["month"], each["count"]) for each in months] == [("2015-01", 1), ("2014-12", 2), ("2010-01", 1)]
    december = "&after=2014-12-01T00:00:00Z&before=2015-01-01T00:00:00Z"
    cursor = user.send("GET", f"photos?utc_offset=-480&limit=1{december}")["next_cursor"]
    assert list(timeline(user, f"{december}&cursor={cursor}")) == ["IMG_20141224_180000.jpg"]


def test_an_exported_photo_is_dated_by_its_xmp(user):
    image = jpeg(b"0000:00:00 00:00:00")
    for name, tag in (("a.jpg", b"<photoshop:DateCreated>2022-01-10T15:15:44.31</photoshop:DateCreated>"),
                      ("b.jpg", b'<rdf:Description exif:DateTimeOriginal="2022-01-10T15:15:44-04:00"/>')):
        xmp = b"http://ns.adobe.com/xap/1.0/\0" + tag
        upload(user, name, image[:2] + b"\xff\xe1" + struct.pack(">H", len(xmp) + 2) + xmp + image[2:])
    wait_for("the dates", lambda: [file["taken_at"][:16] for file in timeline(user).values()] == ["2022-01-10T15:15"] * 2)


def test_equal_content_appears_once_among_the_chosen_folders_that_the_user_can_open(cluster, user):
    friend, image, root = cluster.add_user(), png(4, 4), f"{user.name}:1"
    a, b, c = (upload(user, path, image) for path in ("a.png", "old/b.png", "old/best/c.png"))
    user.send("POST", f"files/{c['parent_id']}/grants", {"username": friend.name, "role": "viewer"}, status=201)

    def choose(chooser, included, excluded=()):
        chooser.send("PUT", "me/photo-folders", {"included": included, "excluded": excluded}, status=204)
        return list(timeline(chooser))

    assert (list(timeline(user)), list(timeline(friend))) == (["a.png"], [])
    assert choose(friend, [root, c["parent_id"]]) == ["c.png"]
    assert [folder["name"] for folder in friend.send("GET", "me/photo-folders")["folders"]] == ["best"]
    user.send("DELETE", f"files/{a['id']}", status=None)
    assert list(timeline(user)) == ["b.png"]
    assert choose(user, [root], [b["parent_id"]]) == []
    assert choose(user, [root, c["parent_id"]], [b["parent_id"]]) == ["c.png"]

    upload(friend, "mine.png", image)
    assert len(choose(friend, [f"{friend.name}:1", c["parent_id"]])) == 1
    user.send("DELETE", f"files/{c['parent_id']}/grants/{friend.name}", status=204)
    assert list(timeline(friend)) == ["mine.png"]
    assert [month["count"] for month in friend.send("GET", "photos/months")["months"]] == [1]


def upload_pair(user, tmp_path):
    """Uploads a Live Photo whose video has a location, and waits until it is one photo."""
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=32x18:d=1.2", "-c:v", "mpeg4",
                    "-metadata", "com.apple.quicktime.creationdate=2015-01-01T07:30:00+0900",
                    "-metadata", "com.apple.quicktime.location.ISO6709=+35.6586+139.7454/",
                    "-movflags", "use_metadata_tags", tmp_path / "a.mov"], check=True)
    video = upload(user, "a.mov", (tmp_path / "a.mov").read_bytes())
    still = upload(user, "a.jpg", jpeg(b"2015:01:01 07:30:00"))
    wait_for("the pair", lambda: list(timeline(user)) == ["a.jpg"])
    return still, video


def test_a_pair_is_one_photo_and_its_location_is_counted(user, tmp_path):
    still, video = upload_pair(user, tmp_path)
    assert [file["id"] for file in timeline(user)["a.jpg"]["companions"]] == [video["id"]]
    for item, count in (still["parent_id"], 1), (video["id"], 1), (still["id"], 0):
        assert user.send("GET", f"files/{item}/locations") == {"with_location": count, "complete": True}
