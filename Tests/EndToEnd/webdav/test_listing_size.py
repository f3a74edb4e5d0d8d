"""What a sync without changes has to download."""

import xml.etree.ElementTree as xml

from support.webdav import home


def test_only_the_listings_of_the_sync_engine_omit_missing_properties(user):
    user.send("PUT", home(user) + "plan.txt", b"plan", status=201)
    body = '<propfind xmlns="DAV:"><prop><getetag/><lock xmlns="http://nextcloud.org/ns"/></prop></propfind>'

    def statuses(agent, depth):
        listing = user.send("PROPFIND", home(user), body, status=207, Depth=depth, User_Agent=agent)
        return [int(status.text.split()[1]) for status in xml.fromstring(listing).iter("{DAV:}status")]

    assert statuses("rclone/v1.60", "1") == [200, 404, 200, 404]
    assert statuses("mirall/3.7.3", "0") == [200, 404]
    assert statuses("mirall/3.7.3", "1") == [200, 200]
