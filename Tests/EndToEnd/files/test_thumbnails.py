"""Thumbnails from the real sandboxed process."""

from support.cluster import PIXEL


def test_an_image_has_a_webp_thumbnail(user):
    file = user.send("PUT", f"content/{user.name}/pixel", PIXEL, status=201)
    thumbnail = user.send("GET", f"files/{file['id']}/thumbnail")
    assert (user.headers["Content-Type"], thumbnail[8:12]) == ("image/webp", b"WEBP")
    user.send("HEAD", f"files/{file['id']}/thumbnail")


def test_a_damaged_image_has_no_thumbnail(user):
    file = user.send("PUT", f"content/{user.name}/damaged.png", PIXEL[:20], status=201)
    user.send("GET", f"files/{file['id']}/thumbnail", status=404)
