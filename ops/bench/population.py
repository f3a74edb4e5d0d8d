"""The names of the users that `files` creates. Each follows from the user's number."""

import functools
import unicodedata

GIVEN = """
    Aaliyah Ada Ahmed Aiko Alejandro Alice Amara Ana Anders Andrea Anna Arjun Astrid Ayşe Ben Björn Camille Carlos Chen
    Chloé Daniel David Deepa Diego Dmitri Elena Elif Emil Emma Eva Fatima Felix Finn François Gabriel Giulia Grace Hana
    Hannah Hassan Hiroshi Hugo Ibrahim Inès Ingrid Isabel Ivan Jakob James Jan Jia John José Julia Jürgen Kai Karim Kenji
    Kwame Lars Laura Layla Lea Leon Li Liam Lucía Luis Marco Maria Marie Martin Mateo Mei Michael Min Mohammed Nadia Nina
    Noah Olga Oliver Omar Paul Pedro Peter Priya Rahul Rosa Sara Sofia Sven Tariq Thomas Tomáš Uma Victor Wei Yuki Zoë
""".split()
COMMON = """
    Ali Andersson Becker Brown Chen Costa Davis Dubois Fernández Fischer García González Hansen Ivanov Jansen Johnson Jones
    Khan Kim Kowalski Kumar Lee Li López Martin Meyer Miller Müller Nguyễn Novák Okafor Park Patel Rossi Santos Sato
    Schmidt Silva Singh Smith Suzuki Tanaka Taylor Wang Weber Williams Wilson Yang Zhang Öztürk
""".split()
SYLLABLES = """
    al an ar ba ber bo brand ca chi da del do en er fa fel ga gon ha hol in ja ka kin ko la lind lo ma mar mi mo na ne
    ni ol pa per qui ra ri ro sa schu se ski son sta ta ter to ul va vi wa win ya yo za zu
""".split()
STYLES = ["{given}.{family}", "{given}.{family}", "{given}-{family}", "{family}.{given}", "{initial}{family}"]


@functools.cache
def plain(name):
    return unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode().lower()


def names_of(number):
    """Returns a user name and a display name.

    As in a real directory, a few family names are common and most are rare: three users in ten
    share 50 names, and the others 216,000. The number makes the user name unique.
    """
    rest = (number + 1) * 0x9E3779B97F4A7C15 % 2**64 >> 8

    def pick(choices):
        nonlocal rest
        rest, index = divmod(rest, len(choices))
        return choices[index]

    given, style = pick(GIVEN), pick(STYLES)
    family = pick(COMMON) if pick(range(10)) < 3 else (pick(SYLLABLES) + pick(SYLLABLES) + pick(SYLLABLES)).title()
    name = style.format(given=plain(given), initial=plain(given)[0], family=plain(family))
    return f"{name}{number}", f"{given} {family}"
