/// Made by botocore's `CloudFrontSigner` with an RSA key of 2,048 bits that was thrown away.
enum CloudFrontVectors {
    static let keyID = "K2JCJMDEHXQW5F"
    static let publicKey = """
        -----BEGIN PUBLIC KEY-----
        MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAsNzfBPlgq0OzDg+QkXpo
        ga3bDLZn1uzz0Bt/mY0Hf0igoS+W56vTxsnfBrRREEz7e46wEjPpupFtKF7S6Mqt
        jc5j4Kk1SddlhD90Jhm0VFDy5p7dIxvHsNdgQf7CWUNZ18RwjAWPZeFR3aJwGFwn
        xDY3OhnSTZY7YYWphUoTct6Lt4nQFbmei4oBbskXfoMoeivmXnbVHpLO2/Hei7Sc
        08S/Vx4tkEXMuigwnfxyN+voErSaB8v46Xls0XPAOWRQjx6h1pEj1Lf8V43MKSem
        KCHYqf1YiNE97M6ZeavlYrzGyp4kHTcKArBIvcP72mEXXftZOf1gOD71VDuhW/Mr
        MwIDAQAB
        -----END PUBLIC KEY-----
        """
    static let expirySeconds: Int64 = 1_893_456_000
    static let host = "edge.example.com"
    static let path = "/b/images/horizon.jpg"

    static let cannedPolicy =
        "{\"Statement\":[{\"Resource\":\"https://edge.example.com/b/images/horizon.jpg?size=l"
        + "arge&license=yes\",\"Condition\":{\"DateLessThan\":{\"AWS:EpochTime\":1893456000}}}]"
        + "}"
    static let cannedSHA1 =
        "size=large&license=yes&Expires=1893456000&Signature=Oa7aTQFTSiH-L9yG-Tllo-8l8rWYytnw"
        + "KoN8kkNqqYGQFAHT-Ibhtx43WuZPqiqlWTH7vW2fsbaK4uwl7WPWdioW1AW0oy0uJaVjRwRhkTwaELnUm4Oc"
        + "NEsTavZWONlx0Qf0W3h3~aDQme7ERm2J2L4cdVJ3aeMdNh1LtAdnj1mp~EvjVQPsC0RuRrSRwOvEJSbwZBQq"
        + "ZmrBIaYYsrkGqAIlo3I67F-DMAcECF8EMGZRwS6T6v3o-zQ1heUMbNNp8b3b3Sm8S1oaTCwHh-X6oAoQpfp~"
        + "bITIKbBB7cbzrz3-lS4t3-N-XN6kdXTqjcOqE036mZCsMYQCBzcgnRNjOg__&Key-Pair-Id=K2JCJMDEHXQ"
        + "W5F"
    static let cannedSHA256 =
        "size=large&license=yes&Expires=1893456000&Signature=kk-hyiPhw4kXu1tWqTbNc4uusCWtOuWy"
        + "2PTyZXIlv3khBJOdLKJ~nZ-Lfa-oDXmBlAPJyNDOuuvV1PHc5nL9yAl3~mB0mMKA41ueRVnjE4UveeDdl0VT"
        + "G7Z~QZHAgQtqF1OgCLbMgOGDSjd1-NNuO~s29vC1b~WG5MeLFKtZSv5oj~7Yy0RGqKCh4bt03FWrNc7rkpHa"
        + "~KYxxa47yZBOmO-dTl-VbVPG1yC5HsSMpndchkJZsbHMEVhHDvUQzrPS5cUeUWWGtuDlhyUsFke~xct-t~lm"
        + "8cAOoJLFJ8bV4MTdOUisvArPegzkXV3zMQtkcqt07nfX0y1eRKCcJYB6wQ__&Key-Pair-Id=K2JCJMDEHXQ"
        + "W5F&Hash-Algorithm=SHA256"
    static let customSHA1 =
        "size=large&license=yes&Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cHM6Ly9lZGdlLm"
        + "V4YW1wbGUuY29tL2IvaW1hZ2VzLyoiLCJDb25kaXRpb24iOnsiRGF0ZUxlc3NUaGFuIjp7IkFXUzpFcG9jaF"
        + "RpbWUiOjE4OTM0NTYwMDB9LCJJcEFkZHJlc3MiOnsiQVdTOlNvdXJjZUlwIjoiMTkyLjAuMi4wLzI0In0sIk"
        + "RhdGVHcmVhdGVyVGhhbiI6eyJBV1M6RXBvY2hUaW1lIjoxNzY3MjI1NjAwfX19XX0_&Signature=jQS~nWt"
        + "oXORTzYthn2exp-33EcJYRJtCED64hzLzjzn-1zfPg~jUQ9tj17ymcF8fSzS5XfHx2~JwaNaqkOnHlELTvFL"
        + "CeUiwytgNuxb8KpJQnFYpsze5PROEXE8UY02j288U-CGAcHHC4anF0wN6Tfzjpd0fimf4PDkWS2niIuxHXju"
        + "uTs7Ak3ZOGGnL2ZKUukPXqLliwpxsB6EBpMlvC~JPgonylIsR3f25YT4BcIRq7St7g25eFXKHngZJmdIH7aq"
        + "L8F5bSnoK4QI2SXcVQoIc1mm7CAWmVw~AMBsP1f48LBxTrR0nWfPK2sHje7Qb3vyi0zsSDXw65zKffkWGLA_"
        + "_&Key-Pair-Id=K2JCJMDEHXQW5F"
    static let customSHA256 =
        "size=large&license=yes&Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cHM6Ly9lZGdlLm"
        + "V4YW1wbGUuY29tL2IvaW1hZ2VzLyoiLCJDb25kaXRpb24iOnsiRGF0ZUxlc3NUaGFuIjp7IkFXUzpFcG9jaF"
        + "RpbWUiOjE4OTM0NTYwMDB9LCJJcEFkZHJlc3MiOnsiQVdTOlNvdXJjZUlwIjoiMTkyLjAuMi4wLzI0In0sIk"
        + "RhdGVHcmVhdGVyVGhhbiI6eyJBV1M6RXBvY2hUaW1lIjoxNzY3MjI1NjAwfX19XX0_&Signature=CNfh7M6"
        + "cDhc5F~qCJdI3kRfhyHeP6GWmPL1lD3AZfOAKX62fx8DmPI~EWntQB72FkI2Rvvks1uFGHK5pU6YQ9PBgrCo"
        + "04MJkCYeuqJYfob85e5cJ90ECaNR~2p141oamJzUnLyDeR6~ptHqj7L~H12GLXIoWTOf5Ub3A3Nx-UnQuCo~"
        + "lvATX5thhP03xKO5aadzlOyd4J1kGo1CL9zBIJWQX7eCo-zjJyXsgITMuz4a7J~iBasmlvX37UjkCqmqIfU-"
        + "R1zimLJumSGAkUo4QVdnSzI3c83pg6yDu7Tk7Ir3Bxz7qMullqWguOvHMPONELcOFa982BSQCSLnr2vQ1wQ_"
        + "_&Key-Pair-Id=K2JCJMDEHXQW5F&Hash-Algorithm=SHA256"
    static let cannedCookies =
        "CloudFront-Expires=1893456000; CloudFront-Signature=Oa7aTQFTSiH-L9yG-Tllo-8l8rWYytnw"
        + "KoN8kkNqqYGQFAHT-Ibhtx43WuZPqiqlWTH7vW2fsbaK4uwl7WPWdioW1AW0oy0uJaVjRwRhkTwaELnUm4Oc"
        + "NEsTavZWONlx0Qf0W3h3~aDQme7ERm2J2L4cdVJ3aeMdNh1LtAdnj1mp~EvjVQPsC0RuRrSRwOvEJSbwZBQq"
        + "ZmrBIaYYsrkGqAIlo3I67F-DMAcECF8EMGZRwS6T6v3o-zQ1heUMbNNp8b3b3Sm8S1oaTCwHh-X6oAoQpfp~"
        + "bITIKbBB7cbzrz3-lS4t3-N-XN6kdXTqjcOqE036mZCsMYQCBzcgnRNjOg__; CloudFront-Key-Pair-Id"
        + "=K2JCJMDEHXQW5F"
    static let customCookies =
        "theme=dark; CloudFront-Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cHM6Ly9lZGdlLm"
        + "V4YW1wbGUuY29tL2IvaW1hZ2VzLyoiLCJDb25kaXRpb24iOnsiRGF0ZUxlc3NUaGFuIjp7IkFXUzpFcG9jaF"
        + "RpbWUiOjE4OTM0NTYwMDB9fX1dfQ__; CloudFront-Signature=JwGny-U9BTEN8S~qhSXlHNWuPDxoHQ2"
        + "W6PTIJDULhCV7XR9I-0o8yNowwbKRNYEfE2o5JYXTHtKr2GdSsb~MIUYphLH871m8OU0N57S85~EJApD-Zfs"
        + "1Bcp4~ZMkolK-5PeSjUEJsdKtZ~qtcs-6nU3VremtQFn9Aiu64dQffmx24IC0o6TczcYrYzN5s3OpKc-~LQF"
        + "WWtLW2qTfbuCwSE--RO70A0AvAKs6kC6yAtP0CdYS04j5R5e0StirDoF0CQNWr49ImgAQXCQ-8lYlPTCxHLH"
        + "9sfNoEhsBDg16Zi3Ml3h6XjE-5EG6cX~Ma13Gaq02mD6nT-BN0WgZSmaDKQ__; CloudFront-Key-Pair-I"
        + "d=K2JCJMDEHXQW5F"
}
