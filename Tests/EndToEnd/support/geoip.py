"""Writes GeoIP databases in the MaxMind DB format, version 2."""

import ipaddress
import struct


def encode(value):
    """Encodes a short string, a double or a small map. Bytes are already encoded."""
    if isinstance(value, str):
        return bytes([0x40 | len(value)]) + value.encode()
    if isinstance(value, float):
        return b"\x68" + struct.pack(">d", value)
    if isinstance(value, dict):
        return bytes([0xE0 | len(value)]) + b"".join(encode(key) + encode(item) for key, item in value.items())
    return value


def city(latitude, longitude):
    return {"location": {"latitude": latitude, "longitude": longitude}}


def database(records):
    """Returns the file for a dictionary from disjoint networks to their records."""
    nodes, data = [[None, None]], b""
    for text, record in records.items():
        network = ipaddress.ip_network(text)
        *path, last = map(int, f"{int(network[0]):0128b}"[:128 - network.max_prefixlen + network.prefixlen])
        node = nodes[0]
        for bit in path:
            if node[bit] is None:
                node[bit] = len(nodes)
                nodes.append([None, None])
            node = nodes[node[bit]]
        # Pointers to data count from the end of the tree, which isn't known yet.
        node[last] = -16 - len(data)
        data += encode(record)
    count = len(nodes)
    tree = b"".join(struct.pack(">I", count if link is None else link if link > 0 else count - link)
                    for node in nodes for link in node)
    return tree + bytes(16) + data + b"\xab\xcd\xefMaxMind.com" + encode({
        "node_count": b"\xc4" + struct.pack(">I", count), "record_size": b"\xa1\x20", "ip_version": b"\xa1\x06",
        "binary_format_major_version": b"\xa1\x02", "binary_format_minor_version": b"\xa0",
        "build_epoch": b"\x01\x02\x01", "languages": b"\x00\x04", "description": {}, "database_type": "Test"})
