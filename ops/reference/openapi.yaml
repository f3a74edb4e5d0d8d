openapi: 3.0.3
info:
  title: Holdfast files API
  version: "1"
  description: >
    Users sign in and store files in drives. Any edge can serve any request. `ops/guide/api.md` is a guide with
    examples. Web pages of any origin may call the API with a bearer token or a signed URL, but only those on
    localhost may sign in. A large file is uploaded in parts, which paths, fields and error messages call chunks.

    Send the session token as `Authorization: Bearer TOKEN`, as the password of Basic authentication, or in the cookie
    that is set when you sign in without a `scope`. Write requests that use the cookie require the `X-Requested-With`
    header. A file that the user can't see returns 404, like one that doesn't exist. Errors are problem documents (RFC
    9457), whose `type` ends with a stable error code. Numbers above 2^53 are strings.

    Operations marked *sensitive* return 403 with the type `reauthentication-required` if the user last entered their
    password more than ten minutes ago. Call `POST /v1/me/reauthenticate`, then retry. Sessions with a `scope`, such
    as app passwords and those of sync clients, can't manage the account or the cluster. Whatever a user may do only as
    an administrator is sensitive too.

    A client's cache node is the one assigned to its network, or else the nearest that the operator has opened to
    signed-in users. If there is one and it is up, responses name its origin in `Holdfast-Cache-Node`. Download
    through it with `POST /v1/download-urls`, and never send it a session token.

    A *fingerprint* is the SHA-256 of a whole file. Every file gets one. It can replace the file's ID in GET and
    HEAD requests under `/files`, `/v1/files` and `/v1/content`, and in `POST /v1/download-urls` and `POST /v1/fetch`.
    There, it is looked up in the first entry's drive, and an unknown one fails the whole request.
    Rewinds and the listings of folders need an ID.
    It also serves for sharing if it names exactly one file in the user's own drive. Otherwise that gets 409
    `ambiguous-fingerprint`, with `choices`.
    A large file that is uploaded in parts gets its fingerprint in the background, unless the upload declares it.
    Until the server has verified a declared one, it finds only the user's own upload or file. Downloads wait up to 5 seconds for
    that, and then return 409 `fingerprint-unverified` with `Retry-After`. During the upload, downloads and
    `/files/metadata` by fingerprint return 409 `incomplete`.

    Nothing in a request is silently ignored. An unknown field or query parameter gets 400, and the problem's `field`
    names it. So do fields that exclude each other, such as `path` and `parent_id`, a body other
    than `{}` where none is expected, and `If-Match`, `If-None-Match` or `If-Unmodified-Since` on a write that doesn't
    support it. Only download URLs and the endpoints that an identity provider calls accept any parameter. In a query,
    `+` is a space, and `%2B` is a plus sign.

    An upload's `Content-MD5`, and an MD5 or SHA-256 in `Content-Digest`, `Repr-Digest`, `Digest` or `OC-Checksum`, are verified
    before anything is replaced. A checksum that can't be verified gets 400, as do any for a form.

    Names ignore case and Unicode normalization. With `Holdfast-Spelling: exact`, `PUT /v1/content`, `POST /v1/uploads`,
    `POST /v1/folders` and a batch's `put` and `create-folder` get 409 `name-taken` if a name on the path has another spelling.

    A list that can grow has pages: repeat the request with `cursor` until the response has no next cursor. Other lists
    state their maximum. One that was cut short says so, as with `truncated` or `complete`.

    Responses honor `Accept-Encoding` with `zstd` or `gzip`, except for ranges and content that is compressed already.
    A compressed file's ETag ends in `-zstd` or `-gzip`, and works in conditions like the plain one, except with `Range`.

    Operations marked *compressible* accept a body with `Content-Encoding: gzip`, or `zstd` with a window of up to 8 MiB.
    It may decode to 64 MiB, and to exactly `X-Decoded-Content-Length` bytes if that header is set. All sizes and hashes refer
    to the decoded bytes. Their responses have `Server-Timing: edge;dur=MILLISECONDS`, the time that the edge took
    without waiting for the body. Any other coding gets 415, and so can these while the edge is busy: send the body
    again uncompressed.
servers:
  - {url: /, description: The node that serves this description}
  - {url: "http://127.0.0.1:9001", description: A local cluster}
tags:
  - name: presigned
    description: >
      The presigned API uploads parts to presigned URLs, and downloads by signed URLs. Names are paths in the user's
      own drive, and missing folders are created. Each call under `/files` also works under `/dropbox/v1/files`.

      Send the session token as `Authorization: Bearer TOKEN`, or as `auth_token` in a JSON body if the URL has no
      query. Cookies and Basic authentication don't work: a bucket may be named `files`, `api` or `dropbox`, so a
      request without a token or a signature goes to the S3 API first. If that refuses it, the response is 401.
      S3's XML error remains for a form without the parameter `name`, and for a malformed ID.

      Unknown fields get 400, as under `/v1`. The calls that upload accept and ignore these descriptive ones:
      `uploadedBy`, `createdAt`, `updatedAt` and `lastModified`, and in a part `index`, `url` and `eTag`. A report of
      parts may also repeat the announced `name`, `size`, `mimeType` and `fingerprint`.
      `auth_token` is ignored if the request has a bearer token. A call with an ID in its URL may repeat it as `file_id` in
      a JSON body, also with GET and DELETE.
security:
  - session: []
paths:
  /v1/openapi.yaml:
    get:
      summary: Get this description, for the version that the node runs. It is never compressed
      security: []
      responses:
        "200":
          description: The description
          content:
            application/yaml: {schema: {type: object}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sessions:
    post:
      summary: Sign in
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username, password]
              properties:
                username: {type: string, maxLength: 256, description: "The username or a confirmed email address, in any case"}
                password: {type: string, maxLength: 200}
                label: {type: string, maxLength: 256, nullable: true, description: A name for the device in the list of sessions}
                code:
                  type: string
                  maxLength: 64
                  nullable: true
                  description: >-
                    A code from the user's authenticator app, or a recovery code. If two-factor authentication is on
                    and the code is missing, the response is 401 with the type `code-needed`
                scope: {$ref: "#/components/schemas/Scope"}
      responses:
        "201": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: List the user's sessions
      responses:
        "200":
          description: All active sessions
          content:
            application/json:
              schema:
                type: object
                required: [sessions]
                properties:
                  sessions:
                    type: array
                    maxItems: 200
                    items:
                      type: object
                      required: [id, label, created_at, expires_at, last_used_at, scope, current]
                      properties:
                        id: {type: string}
                        label: {type: string}
                        created_at: {type: string, format: date-time}
                        expires_at: {type: string, format: date-time}
                        last_used_at: {type: string, format: date-time, description: Accurate to one hour}
                        scope:
                          type: object
                          nullable: true
                          required: [role, folder]
                          properties:
                            role: {$ref: "#/components/schemas/Role"}
                            folder: {type: string, nullable: true}
                        current: {type: boolean, description: Whether the request was sent with it}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sessions/{id}:
    delete:
      summary: Revoke a session. The ID `current` signs out
      description: Any other ID needs a session without a scope, and a recent sign-in.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The session is revoked. All edges reject its token within a second}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/file-sessions:
    post:
      summary: Create a session for files only
      description: >-
        The new session can't manage sessions, the account or the cluster, and outlasts the request's. It needs a
        recent sign-in.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                label: {type: string, maxLength: 256, nullable: true, description: A name in the list of sessions}
                scope: {$ref: "#/components/schemas/Scope"}
      responses:
        "201": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sso:
    get:
      summary: Get the ways to sign in
      security: []
      responses:
        "200":
          description: The ways
          content:
            application/json:
              schema:
                type: object
                required: [provider, passwords, recent_sign_in]
                properties:
                  provider: {type: string, nullable: true, description: "The provider's name, or null without single sign-on"}
                  passwords: {type: boolean, description: Whether users other than local administrators may use passwords}
                  recent_sign_in: {type: boolean, description: "Whether the request's session, if any, may take sensitive actions"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sso/sign-ins:
    post:
      summary: Begin a browser's sign-in at the identity provider
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                label: {type: string, maxLength: 256, nullable: true}
                route: {type: string, maxLength: 256, nullable: true, description: What follows `/ui/#/` afterwards}
                invitation: {type: string, maxLength: 200, nullable: true, description: Links the identity to the invited user}
                username: {type: string, maxLength: 40, nullable: true, description: Required with an invitation}
      responses:
        "201": {$ref: "#/components/responses/Authorization"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sso/callback:
    get:
      summary: Finish a sign-in. This is the redirect URI to register at the provider
      security: []
      parameters:
        - {name: state, in: query, schema: {type: string}}
        - {name: code, in: query, schema: {type: string}}
      responses:
        "303": {description: "To the web app, with the session's cookie, or to a mobile app"}
        default:
          description: A page that says that the user is signed in, or why not
          content:
            text/html: {schema: {type: string}}
            application/problem+json: {schema: {type: object}}
  /v1/sso/logout:
    post:
      summary: Sign a user's browsers out. This is the back-channel logout URI to register at the provider
      security: []
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              type: object
              required: [logout_token]
              properties:
                logout_token: {type: string}
      responses:
        "200": {description: "The sessions are revoked, if there were any"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/sso:
    post:
      summary: Reauthenticate at the identity provider before a sensitive operation
      description: If the user has no identity yet, this links one, and is itself sensitive.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                route: {type: string, maxLength: 256, nullable: true, description: "What follows `/ui/#/` afterwards, if anything"}
      responses:
        "201": {$ref: "#/components/responses/Authorization"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me:
    get:
      summary: Get the signed-in user and their drive
      responses:
        "200":
          description: The user
          content:
            application/json:
              schema:
                allOf:
                  - $ref: "#/components/schemas/User"
                  - type: object
                    required: [drive, needs_two_factor]
                    properties:
                      needs_two_factor:
                        type: boolean
                        description: >-
                          Whether the user must set up two-factor authentication. Until then, other operations return
                          403 with the type `two-factor-required`
                      drive:
                        nullable: true
                        description: Null if the session's scope doesn't cover the whole drive
                        allOf:
                          - {$ref: "#/components/schemas/Drive"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Update the user's profile. Omitted members are unchanged
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                display_name: {type: string, maxLength: 256, nullable: true, description: An empty string removes the display name}
                email: {type: string, maxLength: 256, nullable: true, description: A new address is unconfirmed}
      responses:
        "200":
          description: The updated user
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/reauthenticate:
    post:
      summary: Confirm the password, which allows sensitive operations for ten minutes
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [password]
              properties:
                password: {type: string, maxLength: 200}
                code: {type: string, maxLength: 64, nullable: true, description: Required with two-factor authentication}
      responses:
        "204": {description: The password is confirmed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/password:
    put:
      summary: Change the password. This revokes all sessions and access keys, and creates a new session
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [current_password, password]
              properties:
                current_password: {type: string, maxLength: 200}
                password: {type: string, minLength: 8, maxLength: 200}
                code:
                  type: string
                  maxLength: 64
                  nullable: true
                  description: Required with two-factor authentication
      responses:
        "201": {$ref: "#/components/responses/Session"}
        "204": {description: "The password is changed. The code can't be reused, so sign in with the next one"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/mail:
    get:
      summary: Get which email the user wants
      responses:
        "200":
          description: The preferences
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MailPreferences"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Turn kinds of email on or off
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                shares: {type: boolean, nullable: true}
                files: {type: boolean, nullable: true}
                sign_ins: {type: boolean, nullable: true}
                health: {type: boolean, nullable: true}
      responses:
        "200":
          description: The preferences
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MailPreferences"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/email-confirmation:
    post:
      summary: Send a link that confirms the address in the profile. Requires a recent sign-in
      description: The response is 409 with the type `mail-off` if the server sends no email, or `too-many` after ten in a day.
      responses:
        "204": {description: The email is queued}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Confirm the address with the token from that link
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [token]
              properties:
                token: {type: string, maxLength: 256}
      responses:
        "204": {description: The address is confirmed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/two-factor:
    get:
      summary: Get the status of two-factor authentication
      responses:
        "200":
          description: Whether two-factor authentication is on
          content:
            application/json:
              schema:
                type: object
                required: [enabled, required]
                properties:
                  enabled: {type: boolean}
                  required: {type: boolean, description: "If so, it can't be turned off"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Generate a secret for an authenticator app (RFC 6238). It isn't active yet. Sensitive
      responses:
        "201":
          description: The secret. It isn't stored until you confirm it with PUT
          content:
            application/json:
              schema:
                type: object
                required: [secret, url]
                properties:
                  secret: {type: string, description: Base32-encoded}
                  url: {type: string, description: "The otpauth:// URL to show as a QR code"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Turn on two-factor authentication. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [secret, code]
              properties:
                secret: {type: string, maxLength: 256, description: The secret that POST returned}
                code: {type: string, maxLength: 64, description: The current code from the app}
      responses:
        "200":
          description: Single-use recovery codes. They can't be retrieved later
          content:
            application/json:
              schema:
                type: object
                required: [recovery_codes]
                properties:
                  recovery_codes: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Turn off two-factor authentication. Sensitive
      responses:
        "204": {description: Two-factor authentication is off}
        default: {$ref: "#/components/responses/Problem"}
  /v1/password-reset:
    post:
      summary: Send a link that resets the password to the user's confirmed address
      description: The account doesn't change. The response doesn't say whether it exists, or gets an email.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username]
              properties:
                username: {type: string, maxLength: 256, description: A username or an email address}
      responses:
        "204": {description: Any email is queued}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Set a password with the token from that link. This revokes all sessions and access keys
      description: Two-factor authentication stays on. An invalid token gets 410 with the type `link-expired`.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username, token, password]
              properties:
                username: {type: string, maxLength: 40}
                token: {type: string, maxLength: 256}
                password: {type: string, minLength: 8, maxLength: 200}
      responses:
        "204": {description: The password is set}
        default: {$ref: "#/components/responses/Problem"}
  /v1/invitations:
    post:
      summary: Accept an invitation by setting a password, and sign in
      description: >
        If two-factor authentication is on, the response is 401 with the type `code-needed`. The new password is set
        anyway, and the user signs in with it and a code.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username, token, password]
              properties:
                username: {type: string, maxLength: 40}
                token: {type: string, maxLength: 256}
                password: {type: string, minLength: 8, maxLength: 200}
                label: {type: string, maxLength: 256, nullable: true}
      responses:
        "201": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/access-keys:
    get:
      summary: List the user's S3 access keys
      responses:
        "200":
          description: All keys, without their secrets. A user can create 100
          content:
            application/json:
              schema:
                type: object
                required: [access_keys]
                properties:
                  access_keys:
                    type: array
                    items:
                      type: object
                      required: [id, active, bucket, prefix, access, expires_at, expired]
                      properties:
                        id: {type: string}
                        active: {type: boolean, description: False if the operator has disabled the key}
                        bucket: {type: string, nullable: true, description: Null if the key isn't scoped}
                        prefix: {type: string, nullable: true}
                        access: {type: string, nullable: true}
                        expires_at: {type: string, format: date-time, nullable: true}
                        expired: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create an S3 access key for the user's drive and buckets. Sensitive
      description: With `bucket`, the key is limited to the objects of that bucket or drive. The other members need it.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                bucket: {type: string}
                prefix: {type: string, maxLength: 1024, nullable: true}
                access: {type: string, enum: [read, write, read-write], default: read-write}
                lifetime_seconds: {type: integer, minimum: 1, maximum: 315360000, nullable: true}
      responses:
        "201":
          description: The key. Its secret can't be retrieved later
          content:
            application/json:
              schema:
                type: object
                required: [id, secret]
                properties:
                  id: {type: string}
                  secret: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/access-keys/{id}:
    delete:
      summary: Delete an S3 access key
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The key is deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/buckets:
    get:
      summary: List the buckets of the user and of the teams that they manage
      parameters:
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: At most 50 buckets, by name
          content:
            application/json:
              schema:
                type: object
                required: [buckets, cursor]
                properties:
                  cursor: {type: string, nullable: true}
                  buckets:
                    type: array
                    items:
                      type: object
                      required:
                        [name, size, access, custom_policy, object_lock, expiry, other_rules, expired_count,
                         last_expired_at]
                      properties:
                        name: {type: string}
                        size: {$ref: "#/components/schemas/Size"}
                        access:
                          type: string
                          enum: [private, public, custom-public, per-object]
                          description: >
                            `public` if the policy or the bucket's ACL allows anything to everyone, even under
                            conditions. It is `custom-public` if the rule isn't the one that this API sets, and
                            `per-object` if only an object's ACL can.
                        custom_policy: {type: boolean}
                        object_lock: {type: string, nullable: true, description: The lock configuration in words}
                        expiry:
                          type: array
                          items:
                            type: object
                            required: [prefix, days]
                            properties:
                              prefix: {type: string}
                              days: {type: integer}
                        other_rules: {type: integer, description: The number of lifecycle rules from other tools}
                        expired_count: {type: integer, description: Objects and versions that rules have deleted}
                        last_expired_at: {type: string, format: date-time, nullable: true}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a bucket, with all public access blocked
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: {type: string, minLength: 3, maxLength: 63}
      responses:
        "204": {description: The bucket is created}
        default: {$ref: "#/components/responses/Problem"}
  /v1/buckets/{name}/access:
    put:
      summary: Make one of the user's buckets public or private
      description: >
        Public adds `s3:GetObject` for everyone to the policy, and lifts the block on public policies. Statements
        for everyone that were blocked until then are removed. Private blocks all public access, also by ACLs, and
        removes every Allow for everyone. Other statements stay.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [public]
              properties:
                public: {type: boolean}
      responses:
        "204": {description: The access is changed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/buckets/{name}/expiry:
    put:
      summary: Set or remove the expiry for a prefix in one of the user's buckets
      description: >
        Objects are deleted `days` after their upload, and old versions as long after they were superseded.
        Lifecycle rules from other tools stay.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [days]
              properties:
                days: {type: integer, minimum: 1, maximum: 36500, nullable: true, description: Null removes the expiry}
                prefix: {type: string, maxLength: 1024, nullable: true}
      responses:
        "204": {description: The expiry is changed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/webhooks:
    get:
      summary: List the user's webhooks, with their recent deliveries
      responses:
        "200":
          description: The webhooks, oldest first, without their secrets
          content:
            application/json:
              schema:
                type: object
                required: [webhooks]
                properties:
                  webhooks: {type: array, maxItems: 20, items: {$ref: "#/components/schemas/Webhook"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a webhook on a drive or folder that the user can read. Sensitive
      description: ops/guide/webhooks.md describes the messages.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [folder_id, url]
              additionalProperties: false
              properties:
                folder_id: {type: string}
                url: {type: string, maxLength: 1024}
      responses:
        "201":
          description: The webhook. Its secret can't be retrieved later
          content:
            application/json:
              schema:
                type: object
                required: [id, secret]
                properties:
                  id: {type: string}
                  secret: {type: string, description: "whsec_ and the key in Base64"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/webhooks/{id}:
    delete:
      summary: Delete one of the user's webhooks
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The webhook is deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/webhooks/{id}/enable:
    post:
      summary: Resume a disabled webhook where it stopped, or retry now. Sensitive
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The webhook is enabled}
        default: {$ref: "#/components/responses/Problem"}
  /v1/webhooks/{id}/test:
    post:
      summary: Send a test message, and wait up to 20 seconds for the result
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The attempt, which may have failed
          content:
            application/json:
              schema: {$ref: "#/components/schemas/WebhookDelivery"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/webhooks:
    get:
      summary: List the webhooks of all users. Administrators only. Sensitive
      parameters:
        - {$ref: "#/components/parameters/whole_limit"}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: A page of the webhooks, in no useful order, without their URLs and paths
          content:
            application/json:
              schema:
                type: object
                required: [webhooks, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  webhooks: {type: array, items: {$ref: "#/components/schemas/Webhook"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/webhooks/{id}:
    delete:
      summary: Revoke any user's webhook. Administrators only. Sensitive
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The webhook is deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/user-imports:
    post:
      summary: Create and invite the users in a CSV file, unless a row is invalid. Administrators only. Sensitive
      description: Existing users are left unchanged. Repeat the request while rows are still `ready`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [csv]
              additionalProperties: false
              properties:
                csv:
                  type: string
                  description: >
                    At most 1,000 users and 1 MiB. The first row names the columns: `username`, and optionally
                    `display_name`, `email`, `quota_gb` and `administrator`
                dry_run: {type: boolean, nullable: true, description: Whether only to check the rows}
      responses:
        "200":
          description: The result of each row
          content:
            application/json:
              schema:
                type: object
                required: [rows]
                properties:
                  rows:
                    type: array
                    items:
                      type: object
                      required: [row, username, status, detail, invitation_path]
                      properties:
                        row: {type: integer}
                        username: {type: string}
                        status: {type: string, enum: [ready, invalid, exists, created, failed]}
                        detail: {type: string, nullable: true}
                        invitation_path: {type: string, nullable: true, description: Null if the invitation is mailed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users:
    post:
      summary: Create a user and their drive. Administrators only. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username]
              properties:
                username: {type: string, maxLength: 40}
                password: {type: string, nullable: true, description: "If omitted, the response has an invitation"}
                administrator: {type: boolean, nullable: true}
                may_create_buckets: {type: boolean, nullable: true}
                display_name: {type: string, maxLength: 256, nullable: true}
                email: {type: string, maxLength: 256, nullable: true, description: Counts as confirmed. It must be unique}
                quota_bytes: {type: integer, minimum: 0, nullable: true}
      responses:
        "201":
          description: The user
          content:
            application/json:
              schema:
                type: object
                required: [username, invitation]
                properties:
                  username: {type: string}
                  invitation: {$ref: "#/components/schemas/Invitation"}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: List or find users. Administrators only
      parameters:
        - name: q
          in: query
          schema: {type: string, maxLength: 256}
          description: >-
            Each word must begin a word of the username, display name or email address. The response has the first
            matches, by default up to 100, and no further pages
        - {$ref: "#/components/parameters/whole_limit"}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: A page of the users by name, including disabled ones
          content:
            application/json:
              schema:
                type: object
                required: [users, next_cursor, truncated]
                properties:
                  next_cursor: {type: string, nullable: true}
                  truncated: {type: boolean, description: Whether more users may match `q`}
                  users:
                    type: array
                    items:
                      allOf:
                        - $ref: "#/components/schemas/User"
                        - type: object
                          required: [two_factor, used_bytes, quota_bytes, last_sign_in_at]
                          properties:
                            two_factor: {type: boolean}
                            used_bytes: {$ref: "#/components/schemas/Size"}
                            quota_bytes: {type: integer, minimum: 0, nullable: true}
                            last_sign_in_at: {type: string, format: date-time, nullable: true}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      summary: Update a user. Administrators only. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                administrator: {type: boolean, nullable: true}
                may_create_buckets: {type: boolean, nullable: true}
                disabled: {type: boolean, nullable: true, description: Suspends all credentials and links of the user}
                display_name: {type: string, maxLength: 256, nullable: true}
                email: {type: string, maxLength: 256, nullable: true, description: Counts as confirmed. It must be unique}
                quota_bytes: {type: integer, minimum: 0, nullable: true, description: Null for no limit}
      responses:
        "204": {description: The user is updated}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Permanently remove a user. Administrators only. Sensitive
      parameters:
        - name: new_owner
          in: query
          required: true
          schema: {type: string}
          description: The new owner of the user's drives and buckets, or `nobody` to delete them. The caller then gets locked buckets
      responses:
        "204": {description: The user is removed. The username can't be reused}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/sso:
    delete:
      summary: Unlink a user's identity, and revoke their sessions and access keys. Administrators only. Sensitive
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "The user has no identity. If they were suspended, they are now disabled"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/two-factor:
    delete:
      summary: Reset a user's two-factor authentication. Administrators only. Sensitive
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "It is off, and the user's audit log says who reset it"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/directory:
    get:
      summary: Find users and teams to share with
      description: >-
        Each word of `q` must begin a word of a name or a confirmed email address, ignoring case and accents. If the
        directory is turned off, only the caller's teams match that way, and others only by their whole name or address.
        While suggestions are unavailable, the response is 503. A request with `exact` may still succeed.
      parameters:
        - {name: q, in: query, schema: {type: string, maxLength: 256}}
        - {name: exact, in: query, schema: {type: boolean}, description: Return only the exact match}
      responses:
        "200":
          description: The exact match, if any, and up to ten others, which may be five seconds out of date
          content:
            application/json:
              schema:
                type: object
                required: [results, truncated]
                properties:
                  truncated: {type: boolean, description: Whether more may match}
                  results:
                    type: array
                    maxItems: 11
                    items:
                      type: object
                      required: [kind, name, display_name, email, exact]
                      properties:
                        kind: {type: string, enum: [user, team]}
                        name: {type: string}
                        display_name: {type: string, description: May be empty}
                        email: {type: string, description: May be empty}
                        exact: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
  /v1/branding:
    get:
      summary: Get the name, color and logo of sign-in and public pages. Administrators only
      responses:
        "200":
          description: The branding
          content:
            application/json:
              schema:
                type: object
                required: [name, color, logo]
                properties:
                  name: {type: string}
                  color: {type: string}
                  logo: {type: string}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Replace the branding. Administrators only. Sensitive
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Branding"}}
      responses:
        "204": {description: The branding is replaced. All edges show it within seconds}
        default: {$ref: "#/components/responses/Problem"}
  /v1/config:
    get:
      summary: Get the cluster's configuration, without its secrets. Administrators only
      responses:
        "200":
          description: All sections
          content:
            application/json:
              schema:
                type: object
                required: [sections]
                properties:
                  sections: {type: array, items: {$ref: "#/components/schemas/ConfigSection"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/config/{section}:
    patch:
      summary: Change some fields of a section, all or none. Administrators only. Sensitive
      parameters:
        - {name: section, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: The new values by field name. An empty string or null restores the default, or erases the secret
              additionalProperties: {type: string, nullable: true}
      responses:
        "200":
          description: The changed section. All nodes follow it within seconds
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ConfigSection"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/config/{section}/test:
    post:
      summary: Try the saved values of a section, for up to 20 seconds. Administrators only. Sensitive
      parameters:
        - {name: section, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                input: {type: string, description: What the section's test_input asks for}
      responses:
        "200":
          description: What works, and what is wrong
          content:
            application/json:
              schema:
                type: object
                required: [findings]
                properties:
                  findings:
                    type: array
                    items:
                      type: object
                      required: [ok, text]
                      properties:
                        ok: {type: boolean}
                        text: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/policy:
    get:
      summary: Get the rules for all accounts. Administrators only
      responses:
        "200":
          description: The policy
          content:
            application/json:
              schema: {required: [directory, require_two_factor], allOf: [{$ref: "#/components/schemas/Policy"}]}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change the rules for all accounts. Administrators only. Sensitive
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Policy"}}
      responses:
        "204": {description: The policy is changed. All edges follow it within seconds}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/invitation:
    post:
      summary: Reset a user's password, and invite them to set a new one. Administrators only. Sensitive
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "201":
          description: The invitation. It can't be retrieved later
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Invitation"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams:
    get:
      summary: List the user's teams. Administrators see all teams
      parameters:
        - name: mine
          in: query
          schema: {type: boolean}
          description: List only an administrator's own teams, which isn't sensitive
        - {$ref: "#/components/parameters/whole_limit"}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: A page of the teams by name. With `limit` or `cursor`, it has at most 5,000 members in all
          content:
            application/json:
              schema:
                type: object
                required: [teams, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  teams: {type: array, items: {$ref: "#/components/schemas/Team"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a team and a drive of the same name. Administrators only
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              properties:
                name: {type: string, maxLength: 40}
                display_name: {type: string, maxLength: 256, nullable: true}
                quota_bytes: {type: integer, minimum: 0, nullable: true}
      responses:
        "201": {$ref: "#/components/responses/Name"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      summary: Get a team and its members. Members and administrators only
      responses:
        "200":
          description: The team
          content:
            application/json: {schema: {$ref: "#/components/schemas/Team"}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change a team's settings. Team managers and administrators only
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                display_name: {type: string, maxLength: 256, nullable: true}
                member_links:
                  type: boolean
                  nullable: true
                  description: Whether the team's editors may create links. While it is off, theirs don't work
      responses:
        "204": {description: The settings are changed}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Permanently remove a team. Administrators only. Sensitive
      parameters:
        - name: new_owner
          in: query
          required: true
          schema: {type: string}
          description: The user or team that gets the drives and buckets, or `nobody` to delete them
      responses:
        "204": {description: The team is removed. Its name can't be reused}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}/members/{username}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
      - {name: username, in: path, required: true, schema: {type: string}}
    put:
      summary: Add a team member or change their role. Team managers and administrators only
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: The default role is `editor`
              properties:
                role: {$ref: "#/components/schemas/Role"}
      responses:
        "204": {description: The user has the role in all drives of the team}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Remove a team member. Members can remove themselves
      responses:
        "204": {description: The member is removed. All edges enforce this within a second}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}/drives:
    post:
      summary: Create an additional drive for a team. Administrators only
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody: {$ref: "#/components/requestBodies/NewDrive"}
      responses:
        "201": {$ref: "#/components/responses/Name"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/health:
    get:
      summary: List the failing health checks, without details. Administrators only, but not sensitive
      responses:
        "200":
          description: The checks, most severe first. Without a quorum, the response is a 503 of type `no-quorum`
          content:
            application/json:
              schema:
                type: object
                required: [problems]
                properties:
                  problems:
                    type: array
                    items:
                      type: object
                      required: [severity, summary, advice]
                      properties:
                        severity: {type: string, enum: [warning, error]}
                        summary: {type: string}
                        advice: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/packages:
    get:
      summary: List the software that edges lack for previews and search. Administrators only
      responses:
        "200":
          description: The packages for which files wait. The cluster looks for them every two minutes
          content:
            application/json:
              schema:
                type: object
                required: [packages]
                properties:
                  packages:
                    type: array
                    items:
                      type: object
                      required: [name, files]
                      properties:
                        name: {type: string}
                        files: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/setup:
    get:
      summary: Get the steps of setting up the cluster. Administrators only, but not sensitive
      responses:
        "200":
          description: Which steps are done
          content:
            application/json:
              schema:
                type: object
                required: [certificate, backup, master_key, master_key_saved, recovery_key, good_backup_age_seconds, restore_trial_age_seconds]
                properties:
                  certificate: {type: boolean, description: "A node has a certificate from another authority, or the request came through an HTTPS proxy"}
                  backup: {type: boolean, description: "A backup has been completed, and not on the file system of the data"}
                  master_key: {type: string, nullable: true, description: The ID of the newest master key}
                  master_key_saved: {type: boolean, description: An administrator has confirmed a copy of that key}
                  recovery_key: {type: boolean, description: "The operator has typed the recovery key back, and it opens the backups"}
                  good_backup_age_seconds: {type: integer, nullable: true, description: The age of the newest such backup that lacks no file}
                  restore_trial_age_seconds: {type: integer, nullable: true, description: How long ago all of a backup was last read and decrypted}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Confirm that a master key has a copy outside the cluster. Administrators only. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [saved_master_key]
              properties:
                saved_master_key: {type: string, description: The key's ID}
      responses:
        "204": {description: The confirmation is recorded}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster:
    get:
      summary: Get the status of the cluster. Administrators only
      responses:
        "200":
          description: >-
            The failing health checks, nodes, fault tolerance and pending repairs. Unknown numbers are null.
            Without a quorum, the response is a 503 of type `no-quorum`
          content:
            application/json:
              schema:
                type: object
                required: [problems, nodes, caches, copies, tolerated_losses, backup_age_seconds, repairs, tenants, capacity,
                           operations]
                properties:
                  problems:
                    type: array
                    description: The health checks that fail, most severe first
                    items:
                      type: object
                      required: [check, severity, summary, details, advice]
                      properties:
                        check: {type: string, description: "Its name, such as `node_down`"}
                        severity: {type: string, enum: [warning, error]}
                        summary: {type: string}
                        details: {type: array, items: {type: string}}
                        advice: {type: string}
                  backup_age_seconds: {type: integer, nullable: true, description: Null if there has been no backup}
                  nodes:
                    type: array
                    description: All nodes except cache nodes
                    items: {$ref: "#/components/schemas/Node"}
                  caches:
                    type: array
                    description: The caches of the edges and cache nodes
                    items: {$ref: "#/components/schemas/Cache"}
                  copies: {type: integer, nullable: true, description: The minimum number of copies of a file}
                  operations:
                    type: array
                    description: The long operations, such as repairs, drains and backups
                    items:
                      type: object
                      required: [name, progress, reason, seconds_left, stalled]
                      properties:
                        name: {type: string}
                        progress: {type: string}
                        reason: {type: string, nullable: true, description: Why it waits}
                        seconds_left: {type: integer, nullable: true}
                        stalled: {type: boolean}
                  tolerated_losses:
                    type: integer
                    nullable: true
                    description: How many more nodes can fail now without losing data, or null if that is unknown
                  capacity: {$ref: "#/components/schemas/Capacity"}
                  repairs: {$ref: "#/components/schemas/Repairs"}
                  tenants:
                    type: array
                    description: The ten tenants that used the edges the most in the last 30 to 60 seconds
                    items:
                      type: object
                      required: [name, requests, bytes, rows, wait_milliseconds, refusals]
                      properties:
                        name: {type: string, description: "A user, `USER (anonymous)` or `(unauthenticated)`"}
                        requests: {$ref: "#/components/schemas/Size"}
                        bytes: {$ref: "#/components/schemas/Size"}
                        rows: {$ref: "#/components/schemas/Size"}
                        wait_milliseconds: {$ref: "#/components/schemas/Size"}  # The longest single wait in a queue.
                        refusals: {$ref: "#/components/schemas/Size"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/usage:
    get:
      summary: Report storage, traffic and active users over time. Administrators only
      description: >-
        The numbers lag by about a minute. A team's traffic and active users are those of its members
      parameters:
        - {name: days, in: query, schema: {type: integer, minimum: 1, maximum: 366, default: 90}}
        - {name: account, in: query, schema: {type: string}, description: "A user or team, instead of the whole cluster"}
        - {$ref: "#/components/parameters/report_format"}
      responses:
        "200":
          description: The report
          content:
            application/json:
              schema:
                type: object
                required: [complete, capacity, days]
                properties:
                  complete: {type: boolean, description: False while files from an earlier release are still being counted}
                  capacity: {$ref: "#/components/schemas/Capacity"}
                  days: {type: array, maxItems: 366, items: {$ref: "#/components/schemas/UsageDay"}, description: "Oldest first, without gaps, since counting began. The last is today"}
            text/csv:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster/usage/accounts:
    get:
      summary: List users or teams by their storage or traffic. Administrators only
      description: >-
        Each entry is a drive, which has its user's or team's name. It has another `owner` once it was transferred.
        Traffic is that of the current month in UTC, and a team's is that of its members. Only users can be ordered by traffic
      parameters:
        - {name: kind, in: query, schema: {type: string, enum: [users, teams], default: users}}
        - {name: order, in: query, schema: {type: string, enum: [storage, traffic], default: storage}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/report_format"}
      responses:
        "200":
          description: One page, largest first
          content:
            application/json:
              schema:
                type: object
                required: [accounts, next_cursor]
                properties:
                  accounts:
                    type: array
                    items:
                      type: object
                      required: [name, owner, quota_bytes, file_bytes, version_bytes, trash_bytes, bucket_bytes, uploaded_bytes, downloaded_bytes, last_active]
                      properties:
                        name: {type: string}
                        owner: {type: string}
                        quota_bytes: {type: integer, nullable: true}
                        file_bytes: {$ref: "#/components/schemas/Size"}
                        version_bytes: {$ref: "#/components/schemas/Size"}
                        trash_bytes: {$ref: "#/components/schemas/Size"}
                        bucket_bytes: {$ref: "#/components/schemas/Size"}
                        uploaded_bytes: {$ref: "#/components/schemas/Size"}
                        downloaded_bytes: {$ref: "#/components/schemas/Size"}
                        last_active: {type: string, format: date, nullable: true}
                  next_cursor: {type: string, nullable: true}
            text/csv:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/edges:
    get:
      summary: List the edges and cache nodes
      responses:
        "200":
          description: The nodes that serve clients
          content:
            application/json:
              schema:
                type: object
                required: [edges, cache_url]
                properties:
                  edges:
                    type: array
                    items:
                      type: object
                      required: [id, zone, role, url, up]
                      properties:
                        id: {type: integer}
                        zone: {type: string}
                        role: {type: string, enum: [edge, cache]}
                        url: {type: string, description: "Edges have the cluster's public URL, if there is one"}
                        up: {type: boolean, description: False if the node is known to be down}
                  cache_url:
                    type: string
                    nullable: true
                    description: The caller's cache node, if it is up
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives:
    get:
      summary: List the user's own drive, their teams' drives, those that were transferred to them, and those that they have accepted as a whole
      parameters:
        - name: owner
          in: query
          schema: {type: string}
          description: List the drives of this user or team instead. Administrators only
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: The drives
          content:
            application/json:
              schema:
                type: object
                required: [drives, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  drives:
                    type: array
                    items: {$ref: "#/components/schemas/Drive"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}:
    patch:
      summary: Set a drive's quota. Administrators only
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [quota_bytes]
              properties:
                quota_bytes: {type: integer, minimum: 0, nullable: true, description: Null for no limit}
      responses:
        "204": {description: The quota is set. Existing files are kept}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}/usage:
    get:
      summary: Report what takes a drive's space. Managers of the whole drive only
      description: >-
        `types` covers the files and the trash
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: days, in: query, schema: {type: integer, minimum: 1, maximum: 366, default: 90}}
        - {name: table, in: query, schema: {type: string, enum: [days, types], default: days}, description: What the CSV contains}
        - {$ref: "#/components/parameters/report_format"}
      responses:
        "200":
          description: The report
          content:
            application/json:
              schema:
                type: object
                required: [complete, quota_bytes, types, days]
                properties:
                  complete: {type: boolean, description: False while files from an earlier release are still being counted}
                  quota_bytes: {type: integer, nullable: true}
                  types:
                    type: array
                    maxItems: 9
                    items:
                      type: object
                      required: [type, files, bytes]
                      properties:
                        type: {type: string, enum: [image, video, audio, pdf, document, spreadsheet, presentation, archive, other]}
                        files: {$ref: "#/components/schemas/Size"}
                        bytes: {$ref: "#/components/schemas/Size"}
                  days: {type: array, maxItems: 366, items: {$ref: "#/components/schemas/UsageDay"}, description: "Oldest first, without gaps, since counting began. The last is today"}
            text/csv:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}/usage/largest:
    get:
      summary: List a drive's largest files, folders or old versions. Managers of the whole drive only
      description: >-
        The trash, and whatever is smaller than 10 KiB, is left out. Folders that differ by less than 1 % may be on each other's
        pages. To free space, delete a file or a version by its IDs, and empty the trash
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: kind, in: query, schema: {type: string, enum: [files, folders, versions], default: files}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/report_format"}
      responses:
        "200":
          description: One page, largest first. It may be short or empty, and still have a `next_cursor`
          content:
            application/json:
              schema:
                type: object
                required: [items, next_cursor]
                properties:
                  items:
                    type: array
                    items:
                      type: object
                      required: [id, path, bytes, modified_at, version_id]
                      properties:
                        id: {type: string}
                        path: {type: string}
                        bytes: {$ref: "#/components/schemas/Size"}
                        modified_at: {type: string, format: date-time}
                        version_id: {type: string, nullable: true}
                  next_cursor: {type: string, nullable: true}
            text/csv:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}/usage/links:
    get:
      summary: List a drive's links with their views and downloads. Managers of the whole drive only
      description: >-
        A view is a load of the link's page. A download is a response with a file or an archive from its first byte.
        A resumed download that a cache serves counts again. The numbers lag by half a minute
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/report_format"}
      responses:
        "200":
          description: One page
          content:
            application/json:
              schema:
                type: object
                required: [links, next_cursor]
                properties:
                  links:
                    type: array
                    items:
                      type: object
                      required: [id, file_id, path, label, created_by, views, downloads]
                      properties:
                        id: {type: string}
                        file_id: {type: string}
                        path: {type: string}
                        label: {type: string}
                        created_by: {type: string}
                        views: {$ref: "#/components/schemas/Size"}
                        downloads: {$ref: "#/components/schemas/Size"}
                  next_cursor: {type: string, nullable: true}
            text/csv:
              schema: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}/backlog:
    get:
      summary: Count the files that await background work. Needs access to the whole drive
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The backlog
          content:
            application/json:
              schema:
                type: object
                required: [thumbnails, blocked, scanning]
                properties:
                  thumbnails: {type: integer, description: Files that will soon get their thumbnails and dates}
                  blocked: {type: integer, description: "Files that wait for a tool, space or readable content"}
                  scanning: {type: boolean, description: Whether recent changes have yet to be counted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files:
    get:
      summary: Get a file or folder by path
      description: The path may also be a colon and the number in an internal link (`/index.php/f/NUMBER`).
      parameters:
        - {name: path, in: query, required: true, schema: {type: string}, example: ada/photos/2026}
        - name: children
          in: query
          schema: {type: integer, minimum: 1, maximum: 10000}
          description: >-
            Include the first page of a folder's children, with at most this many entries
        - {$ref: "#/components/parameters/fields"}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: The file or folder
          headers:
            ETag: {schema: {type: string}}
          content:
            application/json:
              schema:
                allOf:
                  - {$ref: "#/components/schemas/File"}
                  - type: object
                    properties:
                      children:
                        nullable: true
                        allOf: [{$ref: "#/components/schemas/Children"}]
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Get a file or folder by ID
      parameters:
        - {$ref: "#/components/parameters/restore_generation"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Rename or move a file or folder, within a drive or to another one
      description: >
        A file that is replaced keeps its ID, versions, shares and links. The source goes to the trash if it has any
        of its own. In a move to another drive, files get new IDs and keep their versions, and their links and
        grants are revoked.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/prefer"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, nullable: true, description: The new name}
                parent_id: {type: string, nullable: true, description: The ID of the new folder}
                path: {type: string, nullable: true, description: "The new path, instead of parent_id and name"}
                parents: {type: boolean, nullable: true, description: Create missing parent folders}
                replace: {type: boolean, nullable: true, description: Store the content as a new version of an existing file at the destination}
      responses:
        "200": {$ref: "#/components/responses/File"}
        "202": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Move a file or folder to the trash, where it can be restored for the retention period
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/batch:
    post:
      summary: Upload small files, and create, move, copy, delete and restore many items, in one request (compressible)
      description: >
        Each change succeeds or fails independently, and its conditions are checked atomically with it. A failed
        condition is 412 `changed`. If a change is malformed, the whole request is rejected, but an invalid name fails
        only its own change. Consecutive changes with the same action may run in any order; otherwise changes run in order.
        All restores run together with the first one, folders before their contents. `delete-permanently` is sensitive,
        and fails with 403 without a recent sign-in.


        An item's *readers* are the recipients and links of the folders above it, except those that may only upload.
        Shares count even if they aren't accepted, and a team differs from its members. A failed condition on readers is
        412 `readers-added`, `readers-lost` or `readers-added-and-lost`, whichever the move would do. It is the last of
        these if the folders have too many recipients to compare. Until an upgrade from 0.3.0 is confirmed, a change with
        `if_readers`, `if_move_keeps_readers` or `if_unshared`, and every change of an atomic batch, fails with 501.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [changes]
              properties:
                atomic:
                  type: boolean
                  nullable: true
                  description: >
                    Apply all changes at once, or none. They must be `move` (with `parent_id` and `name`, without
                    `replace`) and `delete`, of different items in one drive. Conditions, permissions and locks are checked
                    against the state before, and `if_readers` compares that with the state after. Items may take the names
                    of those that are moved or deleted, and a deleted folder loses the items that move out of it. Each
                    change that is at fault gets its own refusal, and the others 409 `not-applied`. A move into a folder that
                    the batch deletes is 409 `folder-gone`. Every change fails with 409 `too-many` if the batch is too large for
                    one command, which holds 1,000 renames with names of about 35 bytes, and fewer with longer names or in
                    very deep folders
                restore_generation: {type: string, nullable: true, description: "The drive's `restore_generation`. If it has changed, the request is rejected with 409 `drive-restored`"}
                changes:
                  type: array
                  maxItems: 1000
                  items:
                    type: object
                    required: [action]
                    properties:
                      action:
                        type: string
                        enum: [put, create-folder, set-attributes, move, copy, delete, restore, delete-permanently]
                        description: >
                          `put` stores a file, and creates missing folders. If its `if_absent` or `if_version` fails only
                          because the file already has this name, content, time and flags, it succeeds without a new
                          version, so it can be retried. `set-attributes` creates no version. `copy` applies to files
                          only. `delete` moves to the trash. `restore` renames an item if its name is taken
                      id: {type: string, nullable: true, description: "The item. `create-folder` takes a destination instead, and `put` either"}
                      parent_id: {type: string, nullable: true, description: "The destination's folder. For `move` and `copy`, it must be in the same drive"}
                      name: {type: string, nullable: true, description: "The name at the destination, even if it is unchanged"}
                      path: {type: string, nullable: true, description: "The destination, instead of parent_id and name"}
                      new_folders:
                        type: array
                        nullable: true
                        maxItems: 63
                        items: {type: string}
                        description: >
                          For `move` in an atomic batch: the nested folders to create between `parent_id` and the item. The
                          first one's name must be free, or be freed by the batch. Several moves may name the same new folders
                      target_id: {type: string, nullable: true, description: "For `copy`: a file that gets a new version, instead of parent_id and name"}
                      version_id: {type: string, nullable: true, description: "For `copy`: the version to copy, instead of the current one"}
                      replace: {type: boolean, nullable: true, description: "For `move` and `copy`: store the content as a new version of an existing file at the destination"}
                      size: {type: integer, minimum: 0, maximum: 262144, description: "For `put`: the number of bytes"}
                      modified_at: {type: string, format: date-time, nullable: true, description: "For `put`, `copy` and `set-attributes`. A copy keeps its source's time and flags unless one of them is given"}
                      executable: {type: boolean, nullable: true, description: "For `put`, `copy` and `set-attributes`. An existing file keeps the flags that aren't given"}
                      owner_only: {type: boolean, nullable: true, description: "Like `executable`. `set-attributes` also sets it for a folder"}
                      symlink: {type: boolean, nullable: true, description: "For `put` and `copy`: the content is the target of a symbolic link"}
                      encoding: {type: string, nullable: true, description: "For `set-attributes`: the character encoding of a text file, such as `windows-1251`"}
                      if_absent: {type: boolean, nullable: true, description: "For `put` and `copy`: the destination must not exist"}
                      if_version: {type: string, nullable: true, description: "The `version_id` that the file, or a copy's destination, must have. Unlike an ETag, it survives a move"}
                      if_change: {type: string, nullable: true, description: "The `change` that the item must have, so nothing in a folder has changed. Use only one of if_absent, if_version and if_change"}
                      if_readers:
                        type: string
                        nullable: true
                        enum: [same, none-added]
                        description: >
                          For `move` without `replace`: it must add no readers, and with `same` also lose none. This is
                          checked after the other conditions
                      if_move_keeps_readers: {$ref: "#/components/schemas/PlannedMove"}
                      if_unshared: {type: boolean, nullable: true, description: "For `delete`: fail with 412 `shared` if the item itself has a share or a link"}
                      if_at:
                        type: object
                        nullable: true
                        description: >
                          Where the item must be, in exactly this spelling. Such a move is never treated as a step of an
                          editor's save, so all items keep their IDs
                        required: [parent_id, name]
                        properties:
                          parent_id: {type: string}
                          name: {type: string}
          application/octet-stream:
            schema:
              type: string
              format: binary
              description: The same JSON on one line, a newline, and then the bytes of each `put` in order, at most 8 MiB in all
      responses:
        "200":
          description: The result of each change, in the order of the request
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      anyOf:
                        - type: object
                          properties:
                            file:
                              description: "The item's new state. After `put`, it may lack path, owner, status, created_at, mime_type and role"
                              allOf: [{$ref: "#/components/schemas/Entry"}]
                            deleted_at: {type: string, format: date-time, description: Set if the item is now in the trash}
                        - {$ref: "#/components/schemas/Failure"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/fetch:
    post:
      summary: Download many files of one drive, or byte ranges of them, in one request
      description: >
        For each file in order, the response has a line of JSON (see the schema `Fetched`), followed by
        `length` bytes: the file, or its ranges without separators. If a file can't be read, its line has only a
        `problem`. The connection is closed early if access to a file ends while it is being sent.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [files]
              properties:
                restore_generation: {type: string, nullable: true, description: "The drive's `restore_generation`. If it has changed, the request is rejected with 409 `drive-restored`"}
                files:
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items:
                    type: object
                    required: [id]
                    properties:
                      id: {type: string}
                      version_id: {type: string, nullable: true, description: The default is the current version}
                      ranges:
                        type: array
                        nullable: true
                        maxItems: 4096
                        description: >
                          Pairs of offset and length, in ascending order and without overlap, at most 4,096 per request.
                          They are cut off at the end of the file
                        items: {type: array, minItems: 2, maxItems: 2, items: {type: integer, minimum: 0}}
      responses:
        "200":
          description: The files
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/download-urls:
    post:
      summary: Get signed download URLs for files of one drive, or for their thumbnails
      description: >
        A URL serves one version to whoever has it, with GET and HEAD and from any web origin, for as long as you may
        read the file. Append `&download=true` to get an attachment. `url` names your cache node, if
        you have one. Cache nodes aren't trusted: check what you get against `content_hash` or `sha256`, and use
        `origin_url` if that fails. An invalid, expired or revoked URL gets 403. If the rules forbid links or require a
        password, a URL must be bound to its session and expire within 15 minutes, which is then the default.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [files]
              additionalProperties: false
              properties:
                restore_generation: {type: string, nullable: true, description: "The drive's `restore_generation`. If it has changed, the request is rejected with 409 `drive-restored`"}
                expires_in:
                  type: integer
                  nullable: true
                  minimum: 1
                  maximum: 604800
                  description: Seconds. The default is between one and two hours, so that URLs stay the same for an hour
                network: {type: string, nullable: true, example: 192.0.2.0/24, description: Only clients in this network can use the URLs}
                bind_session:
                  type: boolean
                  nullable: true
                  default: true
                  description: >
                    Whether signing out revokes the URLs. If false, they are valid until they expire or your password
                    changes. App passwords and scoped sessions can't set it to false
                files:
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items:
                    type: object
                    description: Needs `id` or `path`
                    properties:
                      id: {type: string, nullable: true}
                      path: {type: string, nullable: true}
                      version_id: {type: string, nullable: true, description: The default is the current version}
                      thumbnail: {type: string, enum: [small, medium, large, null], nullable: true}
      responses:
        "200":
          description: An entry for each file, in order. If a file can't be read, its entry has only a `problem`
          content:
            application/json:
              schema:
                type: object
                required: [files]
                properties:
                  files:
                    type: array
                    items:
                      anyOf:
                        - type: object
                          required: [url, origin_url, expires_at, id, version_id, size, executable, content_hash, sha256]
                          properties:
                            url: {type: string}
                            origin_url: {type: string, description: The same URL at this edge}
                            expires_at: {type: string, format: date-time}
                            id: {type: string}
                            version_id: {type: string}
                            size: {$ref: "#/components/schemas/Size"}
                            executable: {type: boolean}
                            content_hash: {type: string, nullable: true, description: Null for old versions and thumbnails}
                            sha256: {type: string, nullable: true, description: "The SHA-256 of the whole file, if it is known"}
                        - {$ref: "#/components/schemas/Failure"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/children:
    get:
      summary: List a folder's children, sorted by name
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/fields"}
        - name: only_folders
          in: query
          schema: {type: boolean, default: false}
          description: Leave out files. Until the drive is indexed after an upgrade, a page may be empty although more follow
      responses:
        "200":
          description: One page
          content:
            application/json: {schema: {$ref: "#/components/schemas/Children"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/copy:
    post:
      summary: Copy a file or folder, within a drive or to another one
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {$ref: "#/components/parameters/prefer"}
        - {$ref: "#/components/parameters/ifMatch"}
      requestBody: {$ref: "#/components/requestBodies/Target"}
      responses:
        "201": {$ref: "#/components/responses/File"}
        "202": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/thumbnail:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - name: version_id
        in: query
        schema: {type: string}
        description: The file's version. With it, browsers cache the thumbnail for a year, unless a better one is due
      - name: size
        in: query
        schema: {type: string, enum: [small, medium, large], default: small}
        description: At most 160, 640 or 2048 pixels on the longer side
    get:
      summary: Get a thumbnail of an image, a PDF or a video
      responses:
        "200":
          description: Upright, in sRGB and without metadata. It is WebP only if it is transparent
          content:
            image/jpeg: {schema: {type: string, format: binary}}
            image/webp: {schema: {type: string, format: binary}}
        "304": {description: The cached thumbnail is current}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: Get a thumbnail's headers
      responses:
        "200": {description: The file has a thumbnail}
        "304": {description: The cached thumbnail is current}
        default: {description: "An error, without a body"}
  /v1/files/{id}/pages/{number}:
    get:
      summary: Render a page of a PDF, office, TIFF or HEIF file, the cells of a spreadsheet, or a saved mail
      description: >
        The error `no-page` says why a page can't be rendered: the file is encrypted, damaged, or larger than 128 MiB,
        or the server lacks a package. The first request for an office file converts it, which can take 90 seconds.
        The request is recorded as a read in the audit log.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - name: number
          in: path
          required: true
          schema: {type: string}
          description: >
            A number from 1; `count` for the number of pages; `all`, or any name that ends in `.pdf`, for a whole document
            as a PDF; `grid` for the visible cells of a spreadsheet; or `text` for the first MiB of a saved mail
        - {name: version_id, in: query, schema: {type: string}, description: Defaults to the current version}
      responses:
        "200":
          description: An image is at most 1800 pixels wide, and its `Holdfast-Page-Count` has the number of pages
          content:
            application/pdf: {schema: {type: string, format: binary}}
            image/jpeg: {schema: {type: string, format: binary}}
            application/json:
              schema:
                type: object
                description: >
                  A grid has `sheets` and `is_truncated`. A sheet has a `name`, the numbers of its `columns`, `rows`,
                  `is_truncated` and `has_drawings`. A row has a `number` and `cells`. A cell has a `column` and its
                  displayed `text`, and may have `is_number`, `row_span` and `column_span`. Numbers count from 1.
            text/plain: {schema: {type: string}}
        "204": {description: "For `count`, only `Holdfast-Page-Count`"}
        "304": {description: The cached page is current}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/encoding:
    get:
      summary: Get the character encoding of a text file
      description: >
        Search and the web app read the file in this encoding. To correct it, use `set-attributes` in a batch.
        The request is recorded as a read in the audit log.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version_id, in: query, schema: {type: string}, description: Defaults to the current version}
        - {name: encoding, in: query, schema: {type: string}, description: "Answer as if this encoding had been chosen"}
      responses:
        "200":
          description: The encoding. All members are null for binary content
          content:
            application/json:
              schema:
                type: object
                required: [name, source, upper_half]
                properties:
                  name: {type: string, nullable: true, example: windows-1251}
                  source: {type: string, nullable: true, description: "`mark` for a byte order mark, `chosen` by a user, `declared` in XML or HTML, or `guessed`"}
                  upper_half: {type: string, nullable: true, description: "The characters of the bytes from 128 to 255, if each character is one byte"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/text:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Open a text file for editing together
      description: >
        Returns the current version and its editing state, as they were at one instant. It requires the editor role,
        and is recorded as a read in the audit log. A file of more than 4 MiB is refused with 413. Visitors of an edit
        link get the same from `/s/SECRET/PATH?text`. In all later calls they add `item=ITEM`, which replaces the path,
        so that a rename can't lead them to another file.
        Both are refused with 403 `quarantined` if the file is infected. 403 `not-scanned` refuses only this, so repeat it.
        A state that can't be read is dropped, as by a save without one, which changes the ETag.
      responses:
        "200":
          description: The file
          content:
            application/json:
              schema:
                type: object
                required: [item, etag, version_id, content, encoding, state, save_ids, scanned]
                properties:
                  item: {type: string, description: The part of the file's ID after the colon}
                  etag: {type: string, description: "For `If-Match`, with its quotes"}
                  version_id: {type: string, description: "It stays the same through renames, and saves that change no byte"}
                  content: {type: string, description: The file's bytes in Base64}
                  encoding:
                    type: object
                    description: As from `/v1/files/{id}/encoding`
                    required: [name, source, upper_half]
                    properties:
                      name: {type: string, nullable: true}
                      source: {type: string, nullable: true}
                      upper_half: {type: string, nullable: true}
                  state:
                    type: string
                    nullable: true
                    description: >
                      What was saved with this version, in Base64. The server doesn't interpret it, so discard it unless
                      it renders exactly `content`. Null after any other write, 30 days after the last save, and if the
                      drive had no space for it
                  save_ids:
                    type: array
                    maxItems: 64
                    items: {type: string}
                    description: The file's latest saves, newest first, also those from before another write
                  scanned: {type: boolean, description: "Whether virus scanning concerns the file. If so, save at most every 4 seconds"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Save a text file together with its editing state
      description: >
        Writes both at once, and always changes the ETag. The state is left out if the drive has no space for it.
        If the bytes are those of the current version, only the state
        is written. A save replaces the previous save instead of keeping it as a version, except every ten minutes and when
        the file shrinks sharply. A version that was written in another way is always kept. The response is 412 if the
        ETag has changed, also by a rename, and 423 if the file is locked. Visitors of an edit link send the same to
        `/s/SECRET/PATH?text&item=ITEM&size=…`.

        To send only what has changed, send a patch in the format of librsync's `rdiff delta`, with `text_size`, `state_size`
        and `sha256` instead of `size`. It builds the body from the current bytes followed by the current state, with at most
        1,024 copy commands. It fails with 400 `invalid-patch` if it is malformed or builds something else, and with
        409 `base-gone` if the base can't be read or awaits its virus scan. Then send the whole body, with the same `save_id`.
      parameters:
        - {name: If-Match, in: header, required: true, schema: {type: string}, description: The ETag from opening or from the last save}
        - name: size
          in: query
          schema: {type: integer, minimum: 0, maximum: 4194304}
          description: How many bytes of the body are the file's. Required, except with a patch
        - name: text_size
          in: query
          schema: {type: integer, minimum: 0, maximum: 4194304}
          description: How many bytes of a patch's output are the file's
        - name: state_size
          in: query
          schema: {type: integer, minimum: 0, maximum: 4194304}
          description: How many bytes of a patch's output are the state
        - name: sha256
          in: query
          schema: {type: string, pattern: '^[0-9a-f]{64}$'}
          description: The hash of a patch's whole output
        - name: save_id
          in: query
          required: true
          schema: {type: string, pattern: "^[0-9a-f]{16}$"}
          description: >
            Random, and new for each body. A save that is among `save_ids` changes nothing, and gets its first response
            again, whose ETag may be outdated by then
        - {name: keep, in: query, schema: {type: boolean}, description: "Keep the current version in any case, as a session's first save does"}
        - {name: encoding, in: query, schema: {type: string}, description: "The encoding of the bytes. By default, a chosen one stays"}
      requestBody:
        required: true
        description: The file's bytes, followed by at most 4 MiB of state. Without any state, the file has none afterwards
        content:
          "application/x-rdiff-delta": {schema: {type: string, format: binary}}
          "application/octet-stream": {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The file has the bytes
          content:
            application/json:
              schema:
                type: object
                required: [etag]
                properties:
                  etag: {type: string, description: "For the next `If-Match`, with its quotes"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/replaced-saves/{hash}:
    get:
      summary: Find a save that a later one has replaced
      description: >
        A sync client may have downloaded a save that isn't among the file's versions. This confirms for 90 days that the
        file once had that content, which is then no conflicting edit. The content itself can be read by its version ID for six hours.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: hash, in: path, required: true, schema: {type: string}, description: The save's `content_hash`}
      responses:
        "200":
          description: The last such save
          content:
            application/json:
              schema:
                type: object
                required: [version_id]
                properties:
                  version_id: {type: string, description: It orders the save among the versions}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/sums:
    get:
      summary: Get the hashes of a file's blocks, or the checksums of its pieces
      description: >
        A block is 4 MiB of the file, or the rest of it. The SHA-256 of all block hashes is the file's content hash,
        also where `content_hash` is null. Hashes that weren't recorded when the file was written are computed by reading
        it, and a page then has only a few. With `piece_size`, the response has the checksums by which a client finds
        the file's data in another file, as rsync does, or is 409 `base-gone` if no copy of that data can be read.
        The request is recorded as a read in the audit log.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version_id, in: query, schema: {type: string}, description: Defaults to the current version}
        - name: offset
          in: query
          schema: {type: integer, minimum: 0, multipleOf: 4194304, default: 0}
          description: The first byte
        - name: piece_size
          in: query
          schema: {type: integer, minimum: 4096, maximum: 4194304}
          description: A power of two
        - name: length
          in: query
          schema: {type: integer, minimum: 4194304, maximum: 67108864, multipleOf: 4194304, default: 4194304}
          description: The number of bytes to divide into pieces. The range ends early where the file does
      responses:
        "200":
          description: One page of block hashes or, with `piece_size`, the checksums of the whole range
          content:
            application/json:
              schema:
                type: object
                required: [version_id, size, blocks, next_offset]
                properties:
                  version_id: {type: string}
                  size: {$ref: "#/components/schemas/Size"}
                  blocks:
                    type: string
                    format: byte
                    description: The concatenated SHA-256s of the blocks from `offset` on. An empty file has none
                  next_offset: {type: integer, nullable: true, description: "The next page's `offset`, if there is one"}
            application/octet-stream:
              schema:
                type: string
                format: binary
                description: >-
                  12 bytes for each piece: its CRC-32C, big-endian, and the first 8 bytes of its SHA-256. The file's
                  last piece may be short
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/versions:
    get:
      summary: List a file's old versions, newest first
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {$ref: "#/components/parameters/restore_generation"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: A page of the versions that are still kept
          content:
            application/json:
              schema:
                type: object
                required: [versions, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  versions:
                    type: array
                    items:
                      type: object
                      required: [version_id, size, content_hash, uploaded_by, uploaded_at, replaced_at]
                      properties:
                        version_id: {type: string}
                        size: {$ref: "#/components/schemas/Size"}
                        content_hash: {type: string, nullable: true}
                        uploaded_by: {type: string}
                        sent_by: {type: string}
                        damaged: {$ref: "#/components/schemas/Damaged"}
                        unchecked: {$ref: "#/components/schemas/Unchecked"}
                        scan: {$ref: "#/components/schemas/Scan"}
                        uploaded_at: {type: string, format: date-time}
                        replaced_at: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Permanently delete all old versions of a file. Managers only. Sensitive
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Only the current version is left}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/versions/{version}:
    delete:
      summary: Permanently delete an old version. Managers only. Sensitive
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The version is deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/versions/{version}/restore:
    post:
      summary: Restore an old version
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: string}}
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/rewind:
    get:
      summary: Preview the rewind of a folder. Requires the editor role
      description: >
        A folder stands for its contents. The first five actions are problems, and are listed first: `purged`
        (permanently deleted) and `moved_out` (of this folder) can't be restored; `moved_in` stays where it is;
        `version_missing` keeps its content, because the version was evicted or is hidden from the user;
        `older_version` gets the closest earlier one. All pages show the current state. Fails with 409 if the
        time is outside the folder's history (`outside-history`), or if its subfolders and changes number more than
        250,000 (`too-many-changes`).
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: string, format: date-time}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page of the changes
          content:
            application/json:
              schema:
                type: object
                required: [total, counts, may_evict_history, changes, next_cursor]
                properties:
                  total: {type: integer}
                  counts:
                    type: object
                    description: The number of changes on all pages, by action
                    additionalProperties: {type: integer}
                  may_evict_history:
                    type: boolean
                    description: Whether the new trash and versions exceed the drive's allowance for history
                  changes:
                    type: array
                    items:
                      type: object
                      required: [action, id, path, past_path]
                      properties:
                        action:
                          type: string
                          enum:
                            [purged, moved_out, moved_in, version_missing, older_version, restore, move, revert, remove]
                        id: {type: string}
                        path: {type: string, nullable: true, description: "The current path, if it is in the folder"}
                        past_path: {type: string, nullable: true, description: "The path then, if it was in the folder"}
                  next_cursor: {type: string, nullable: true}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Rewind a folder to a time in the retention period, and at most 90 days ago
      description: >
        Newer items go to the trash, and newer content becomes a version. Items that are locked, don't fit or change
        meanwhile are skipped; the job then ends as `failed`, and its `items` counts the steps that succeeded. A user
        runs one rewind at a time: the same request returns the running job, and another one gets 409
        (`rewind-in-progress`).
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              properties:
                to: {type: string, format: date-time}
      responses:
        "202": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/rewind/activity:
    get:
      summary: List the bursts of changes below a folder, oldest first, to choose the time of a rewind
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200":
          description: The activity. An overwrite counts as long as the replaced version is kept
          content:
            application/json:
              schema:
                type: object
                required: [earliest, activity]
                properties:
                  earliest: {type: string, format: date-time, description: The earliest time for a rewind}
                  activity:
                    type: array
                    items:
                      type: object
                      required: [first_at, last_at, changes, actions]
                      properties:
                        first_at: {type: string, format: date-time}
                        last_at: {type: string, format: date-time}
                        changes: {type: integer}
                        actions:
                          type: array
                          description: Who did what. At most 12
                          items:
                            type: object
                            required: [action, username, device, count, name]
                            properties:
                              action: {type: string, enum: [created, changed, renamed, moved, deleted, restored]}
                              username: {type: string}
                              device: {type: string, description: "Empty for other users, unless you manage the drive"}
                              count: {type: integer}
                              name: {type: string, description: The name of one of the items}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/relay:
    get:
      summary: Exchange changes with the other editors of a file
      description: >
        A WebSocket that needs the editor role on the file. It lists the file's open editors, and relays binary messages
        between them, which the server neither interprets nor stores. `ops/design/editing.md` has the protocol. Visitors
        of an edit link use `/s/SECRET/PATH?relay&item=ITEM`. A file can have 50 open editors. The socket is closed when access
        ends, or a lock keeps you from saving. After any other close, messages may have been lost, so reconnect and
        synchronize.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "101": {description: The connection is upgraded to WebSocket (RFC 6455)}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/locks:
    get:
      summary: List the WebDAV locks that cover an item, and those on anything below it
      description: >
        Any request that would change, move or delete a locked item fails with 423 (`locked`). A drive's owner may
        have 1,000 locks in it, and any other user up to 200.
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200":
          description: The locks
          content:
            application/json:
              schema:
                type: object
                required: [locks]
                properties:
                  locks:
                    type: array
                    maxItems: 3000
                    items:
                      type: object
                      required: [id, file_id, locked_by, expires_at]
                      properties:
                        id: {type: string}
                        file_id: {type: string, description: "The locked item, or the topmost visible folder below it"}
                        locked_by: {type: string}
                        expires_at: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/locks/{lock}:
    delete:
      summary: Release a lock that covers an item. Only managers can break another user's lock, which is audited
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: lock, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The lock is released}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/fences/{writer}:
    post:
      summary: Cancel a client's unanswered requests to a drive
      description: >
        A request that got no response can still take effect later. To rule that out, send the latest token with every
        change, in the header `Holdfast-Fencing-Token`. Once this operation has returned, the item's drive rejects
        changes with the writer's earlier tokens with 409 `fenced`, so the change feed shows what became of them.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - name: writer
          in: path
          required: true
          schema: {type: string, pattern: "^[0-9]{1,20}$"}
          description: A random 64-bit number that the client keeps across restarts
      responses:
        "200":
          description: The new token
          content:
            application/json:
              schema: {type: object, required: [token], properties: {token: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/access:
    get:
      summary: Explain whether a user, key or link may do something to an item or a bucket that the user manages
      description: >
        Give one of `user`, `access_key`, `link` and `anonymous`. A path that doesn't exist and one that the user
        doesn't manage get the same 404. Locks and quotas aren't checked.
      parameters:
        - name: action
          in: query
          required: true
          description: "`read`, `upload`, `write`, `delete` or `share`; for a bucket or a key also one like `s3:GetObject`"
          schema: {type: string}
        - {name: path, in: query, required: true, description: "Begins with a drive, a bucket or an ID", schema: {type: string}}
        - {name: user, in: query, schema: {type: string}}
        - {name: access_key, in: query, description: The ID of one of the user's own keys, schema: {type: string}}
        - {name: link, in: query, description: The ID of a share link, schema: {type: string}}
        - {name: anonymous, in: query, schema: {type: boolean, enum: [true]}}
        - {name: address, in: query, description: "The client's IP address, for a policy's conditions", schema: {type: string}}
      responses:
        "200":
          description: The verdict. `reason` and `details` are only for display
          content:
            application/json:
              schema:
                type: object
                required: [allowed, reason, details, complete]
                properties:
                  allowed: {type: boolean}
                  reason: {type: string}
                  details: {type: array, items: {type: string}}
                  complete:
                    type: boolean
                    description: >
                      False for a question about another user, who is taken to be active, and in none but the
                      inquirer's own teams. Shares of folders that the inquirer can't see don't count either
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/access:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List who has access to an item by grant or link, as far as the user may see
      responses:
        "200":
          description: Only links whose status is `active` give access. Their URLs are never included
          content:
            application/json:
              schema:
                type: object
                required: [owner, role, grants, links, linked_folders, complete]
                properties:
                  owner: {type: string, description: "A user, or a team, whose members all have access"}
                  role: {$ref: "#/components/schemas/Role"}
                  grants:
                    type: array
                    maxItems: 1000
                    description: Direct and inherited grants. Empty unless the user's `role` is manager
                    items: {$ref: "#/components/schemas/Grant"}
                  links: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/Link"}}
                  linked_folders:
                    type: array
                    maxItems: 64
                    description: The folders above the item that have links other than file requests, nearest first
                    items:
                      type: object
                      required: [folder, links]
                      properties:
                        folder: {$ref: "#/components/schemas/File"}
                        links: {type: array, items: {$ref: "#/components/schemas/Link"}}
                  complete:
                    type: boolean
                    description: >-
                      Whether the user manages the whole drive, and the item has fewer than 1,000 grants. If not, there
                      may be other grants and links
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/grants:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List the grants on an item and on the folders above it. Managers only
      parameters:
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200": {$ref: "#/components/responses/Grants"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Grant a role to a user or team. A role on a folder applies to everything below it
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username, role]
              properties:
                username: {type: string, maxLength: 256, description: "The name of a user or team, or a confirmed email address"}
                role: {$ref: "#/components/schemas/Role"}
                expires_at:
                  type: string
                  format: date-time
                  nullable: true
                  description: When the grant is revoked, or null for never. If omitted, an existing grant keeps its date
      responses:
        "201": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/grants/{name}:
    delete:
      summary: Revoke a grant. Users can revoke their own
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "The grant is revoked, with immediate effect on all edges"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/rules:
    get:
      summary: Get the administrators' rules for links, and how long trash and versions are kept
      description: >
        Creating or changing a link against the rules gets 403 `link-rules`. A new link without a lifetime gets the
        longest, and a lifetime that exceeds it by less than a day is cut to it.
      responses:
        "200":
          description: The rules
          content:
            application/json:
              schema:
                type: object
                required: [allow_links, require_password, max_lifetime_days, retention_days]
                properties:
                  allow_links: {type: boolean}
                  require_password: {type: boolean}
                  max_lifetime_days: {type: integer, nullable: true, description: Counted from a link's creation}
                  retention_days: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/links:
    get:
      summary: List the links that you have created, in all drives
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page of at most 100 links, without their URLs. Continue while there is a `next_cursor`
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LinkPage"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/links/{drive}/{link}:
    delete:
      summary: Revoke a link that you have created, even if you no longer have access to its item
      parameters:
        - {name: drive, in: path, required: true, schema: {type: string}}
        - {name: link, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "The link is revoked, which is recorded in its drive's audit log"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/links:
    get:
      summary: List the links of all users, which is audited. Administrators only
      parameters:
        - {name: user, in: query, schema: {type: string}, description: Only the links that this user has created}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page of at most 100 links, without their URLs. Continue while there is a `next_cursor`
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LinkPage"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/links/{drive}/{link}:
    delete:
      summary: Revoke any link. Administrators only. Sensitive
      parameters:
        - {name: drive, in: path, required: true, schema: {type: string}}
        - {name: link, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "The link is revoked, which is recorded in its drive's audit log"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/scanning/findings:
    get:
      summary: List the content that virus scanning blocks, without file names. Administrators only
      parameters:
        - {name: verdict, in: query, schema: {type: string, enum: [infected, not_scanned], default: infected}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page, which may be empty. Continue while there is a `next_cursor`
          content:
            application/json:
              schema:
                type: object
                required: [findings, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  findings:
                    type: array
                    items:
                      type: object
                      required: [id, file_id, size, from_link, found_at, scan]
                      properties:
                        id: {type: string, description: Changes with the verdict}
                        file_id: {type: string, description: "One of the files that have, or had, the content"}
                        size: {type: integer}
                        from_link: {type: boolean, description: Whether it came through a link or file request}
                        found_at: {type: string, format: date-time, nullable: true}
                        scan: {$ref: "#/components/schemas/Scan"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/scanning/findings/{finding}/release:
    post:
      summary: Release blocked content, with its copies in the same drive. Administrators only. Sensitive
      parameters:
        - {name: finding, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: "It can be read again, which is recorded in the audit logs of its drive and the administrator"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/scanning/rescan:
    post:
      summary: Scan all files again, behind new ones. Administrators only. Sensitive
      responses:
        "204": {description: The scans begin within seconds. Verdicts hold until they are replaced}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/nested-links:
    get:
      summary: List the links to an item and its descendants, which a move to another drive revokes. Editors only
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200":
          description: The number of links. Managers also get the first 100, except those to items in the trash
          content:
            application/json:
              schema:
                type: object
                required: [count, links]
                properties:
                  count: {type: integer}
                  links:
                    type: array
                    maxItems: 100
                    items:
                      allOf:
                        - {$ref: "#/components/schemas/LinkSettings"}
                        - type: object
                          required: [file]
                          properties:
                            file: {$ref: "#/components/schemas/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/links:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: List the links to a file or folder. With `member_links`, editors get their own. Otherwise managers only
      responses:
        "200":
          description: The links, without their URLs
          content:
            application/json:
              schema:
                type: object
                required: [links]
                properties:
                  links:
                    type: array
                    maxItems: 100
                    items: {$ref: "#/components/schemas/Link"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a link that gives access to a file or folder without an account
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                label: {type: string, maxLength: 256, nullable: true}
                lifetime_seconds: {type: integer, minimum: 1, maximum: 315360000, nullable: true}
                password: {type: string, maxLength: 1024, nullable: true}
                role: {$ref: "#/components/schemas/LinkRole"}
                max_downloads:
                  type: integer
                  minimum: 1
                  maximum: 1000
                  nullable: true
                  description: The link stops serving content after this many downloads
                public_cache_seconds: {$ref: "#/components/schemas/PublicCacheSeconds"}
      responses:
        "201":
          description: The link's URL
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LinkURL"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/links/{link}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: link, in: path, required: true, schema: {type: string}}
    patch:
      summary: Update a link. Its URL stays the same
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: Omitted members are unchanged. Null removes a limit or the password
              properties:
                label: {type: string, maxLength: 256, nullable: true}
                lifetime_seconds:
                  type: integer
                  minimum: 1
                  maximum: 315360000
                  nullable: true
                  description: Counted from now
                password: {type: string, maxLength: 1024, nullable: true}
                role: {$ref: "#/components/schemas/LinkRole"}
                max_downloads: {type: integer, minimum: 1, maximum: 1000, nullable: true}
                public_cache_seconds: {$ref: "#/components/schemas/PublicCacheSeconds"}
      responses:
        "200":
          description: The updated link
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Link"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Revoke a link
      responses:
        "204": {description: The link is revoked}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/links/{link}/reveal:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: link, in: path, required: true, schema: {type: string}}
    post:
      summary: Get the URL of an existing link. Managers only
      description: >-
        Each call is recorded in the drive's audit log as linkCopied.
      responses:
        "200":
          description: The link's URL
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LinkURL"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/links/{link}/mail:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: link, in: path, required: true, schema: {type: string}}
    post:
      summary: Send a link by email
      description: >-
        Each address gets its own message, and is recorded in the drive's audit log as linkMailed. Beyond 250 addresses
        in a day, the response is 409 with the type `too-many`, and none is sent.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [to]
              properties:
                to: {type: array, minItems: 1, maxItems: 20, items: {type: string, maxLength: 254}}
      responses:
        "204": {description: The email is queued}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/with-me:
    get:
      summary: List the items that are shared with the user
      description: The first page has the answered shares and each sender's newest 100 pending ones, as far as they fit. Later pages have the rest.
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: The files and folders
          content:
            application/json:
              schema:
                type: object
                required: [shares, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  shares:
                    type: array
                    items:
                      type: object
                      required: [file, shared_by, team, shared_at, state]
                      properties:
                        file:
                          anyOf:
                            - {$ref: "#/components/schemas/File"}
                            - {$ref: "#/components/schemas/UploadFolder"}
                        shared_by: {type: string}
                        team:
                          type: string
                          nullable: true
                          description: The team that the item is shared with, or null if it is shared with the user directly
                        shared_at: {type: string, format: date-time}
                        state: {type: string, enum: [pending, accepted, declined]}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/with-me/{id}:
    patch:
      summary: Accept or decline a share. Only accepted shares appear in the user's sync clients
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [state]
              properties:
                state: {type: string, enum: [accepted, declined]}
      responses:
        "204": {description: The answer is recorded. The user keeps their role}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/notifications:
    get:
      summary: List the user's notifications, newest first
      description: >
        Events of one kind on one item are combined. The last 100 notifications are kept, and read ones are dropped
        first. That of a share counts as read once the share is accepted or declined, and ends with the share.
      responses:
        "200":
          description: The notifications
          content:
            application/json:
              schema:
                type: object
                required: [notifications, unread]
                properties:
                  unread: {type: integer}
                  notifications:
                    type: array
                    items:
                      type: object
                      required: [id, kind, file_id, name, actors, count, time, share_state, read, deadline, mass_change]
                      properties:
                        id: {type: string, description: Changes when another event is added}
                        kind:
                          type: string
                          enum: [shared, filesReceived, addedToTeam, teamJoined, passwordReset, twoFactorReset, massChange,
                                 identityLinked, identityUnlinked, signInDue, suspended,
                                 webhookDisabled, webhookDeleted, memberAdded, fileDamaged, fileQuarantined, virusFound,
                                 fileBlocked, releaseNeeded, fileReleased,
                                 emailChanged, passwordRecovered, configChanged]
                        file_id: {type: string, description: The item or drive that it concerns}
                        name: {type: string, description: "The item's name at the time. For memberAdded, the member's"}
                        actors:
                          type: array
                          items: {type: string}
                          description: Up to three users who caused it. For filesReceived, the names that senders gave
                        count: {type: integer, description: The number of events}
                        time: {type: string, format: date-time}
                        share_state: {type: string, nullable: true, enum: [pending, accepted, declined, null]}
                        read: {type: boolean}
                        deadline: {type: string, format: date-time, nullable: true, description: "For signInDue, the earliest suspension"}
                        mass_change:
                          type: object
                          nullable: true
                          description: The files that one device has overwritten or deleted. `id` stays while they grow
                          required: [username, device, changed, deleted, rewind_to]
                          properties:
                            username: {type: string}
                            device: {type: string}
                            changed: {type: integer}
                            deleted: {type: integer}
                            rewind_to: {type: string, format: date-time, description: The last time before it began}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/notifications/read:
    post:
      summary: Mark notifications as read
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [ids]
              properties:
                ids: {type: array, maxItems: 100, items: {type: string, pattern: "^[0-9]{1,38}$"}}
      responses:
        "204": {description: They are marked. Unknown IDs are ignored}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/by-me:
    get:
      summary: List what the user shares from their drive, and their links in team drives
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: The grants and links, except those on deleted items
          content:
            application/json:
              schema:
                type: object
                required: [grants, links, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  grants: {type: array, items: {$ref: "#/components/schemas/Grant"}}
                  links:
                    type: array
                    items:
                      allOf:
                        - {$ref: "#/components/schemas/LinkSettings"}
                        - type: object
                          required: [file]
                          properties:
                            file: {$ref: "#/components/schemas/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search:
    get:
      summary: Search the user's drive, shares and team drives by name, contents, type and date
      description: |
        Recent files are `type=file&order=updated`.
        The trash is left out. So are shares that the user hasn't accepted, unless `folder` is in one.
      parameters:
        - name: q
          in: query
          schema: {type: string, maxLength: 255}
          description: Words that the name or its visible folders must contain, in any order. Case and accents are ignored
        - name: content
          in: query
          schema: {type: boolean, default: false}
          description: >
            With `order=relevance`, files whose text has all the words follow the matching names, newest first. Quotes
            enclose a phrase. A word matches its other forms, and without quotes, the words that begin with it.
            Each of these results has a `snippet`, and is audited as a read
        - name: type
          in: query
          schema: {type: string}
          description: >
            A comma-separated list of folder, file (all but folders), image, video, audio, pdf, document,
            spreadsheet, presentation, archive and other
          example: image,video
        - name: order
          in: query
          schema: {type: string, enum: [relevance, modified, updated], default: relevance}
          description: >
            Newest first by `modified_at` or `updated_at`. `relevance` puts whole names first, then
            beginnings of words, and sorts each by `modified_at`
        - {name: after, in: query, schema: {type: string, format: date-time}, description: The order's date is at or after this}
        - {name: before, in: query, schema: {type: string, format: date-time}, description: The order's date is before this}
        - {name: folder, in: query, schema: {type: string}, description: Search only below the folder with this ID}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page of results. It may be short or empty, and still have a `next_cursor`
          content:
            application/json:
              schema:
                type: object
                required: [files, total, next_cursor, unavailable, indexing]
                properties:
                  files: {type: array, items: {$ref: "#/components/schemas/File"}}
                  total: {type: integer, description: The number of results on all pages that were not found by their contents}
                  next_cursor: {type: string, nullable: true}
                  unavailable:
                    type: array
                    items: {type: string}
                    description: The drives whose results are missing or incomplete, or the teams whose drives couldn't be listed
                  indexing:
                    type: array
                    items: {type: string}
                    description: Those in `unavailable` whose index is being built. Repeat the request to continue
                  content: {$ref: "#/components/schemas/ContentStatus"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/photos:
    get:
      summary: List the photos and videos in the user's photo folders, newest first
      description: >
        Equal content appears once. Copies in different drives are recognized only within a page, and are counted
        separately. Folders in shares that the user hasn't accepted are left out. `unavailable` and `indexing` are as in
        a search.
      parameters:
        - {name: after, in: query, schema: {type: string, format: date-time}, description: The earliest `taken_at`}
        - {name: before, in: query, schema: {type: string, format: date-time}, description: The first `taken_at` that is too late}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/utc_offset"}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page of the timeline
          content:
            application/json:
              schema:
                type: object
                required: [files, total, next_cursor, unavailable, indexing]
                properties:
                  files:
                    type: array
                    items:
                      allOf:
                        - {$ref: "#/components/schemas/File"}
                        - {$ref: "#/components/schemas/Photo"}
                  total: {type: integer}
                  next_cursor: {type: string, nullable: true}
                  unavailable: {type: array, items: {type: string}}
                  indexing: {type: array, items: {type: string}}
                  content: {$ref: "#/components/schemas/ContentStatus"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/photos/months:
    get:
      summary: Count the photos and videos of each month, newest first
      parameters:
        - {$ref: "#/components/parameters/utc_offset"}
        - {name: after, in: query, schema: {type: string}, description: As for `/v1/photos`}
        - {name: before, in: query, schema: {type: string}, description: As for `/v1/photos`}
      responses:
        "200":
          description: The months that have any
          content:
            application/json:
              schema:
                type: object
                required: [months, unavailable, indexing]
                properties:
                  months:
                    type: array
                    items:
                      type: object
                      required: [month, count]
                      properties:
                        month: {type: string, description: Such as 2015-01}
                        count: {type: integer}
                  unavailable: {type: array, items: {type: string}}
                  indexing: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/locations:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Count the photos and videos that contain the location where they were taken
      responses:
        "200":
          description: The count for one file, or for all files below a folder
          content:
            application/json:
              schema:
                type: object
                required: [with_location, complete]
                properties:
                  with_location: {type: integer}
                  complete: {type: boolean, description: False if some files haven't been or can't be examined}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/photo-folders:
    get:
      summary: List the folders that the user's timeline includes or excludes
      responses:
        "200":
          description: Those that the user can open and that aren't in the trash. An included one in a share is listed only while that is accepted.
          content:
            application/json:
              schema:
                type: object
                required: [folders]
                properties:
                  folders:
                    type: array
                    maxItems: 200
                    items:
                      allOf:
                        - {$ref: "#/components/schemas/File"}
                        - {type: object, properties: {included: {type: boolean}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Choose the folders of the user's timeline, by ID
      description: For each photo, the nearest listed folder decides. If none is included, the user's own drive is.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                included: {type: array, nullable: true, maxItems: 100, items: {type: string}}
                excluded: {type: array, nullable: true, maxItems: 100, items: {type: string}}
      responses:
        "204": {description: Stored}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shared-copies:
    get:
      summary: List the copies in the user's own drive that are tied to their originals
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: A page of the copies and their originals, by ID
          content:
            application/json:
              schema:
                type: object
                required: [copies, next_cursor]
                properties:
                  copies:
                    type: array
                    items:
                      type: object
                      required: [id, original]
                      properties:
                        id: {type: string}
                        original: {type: string}
                  next_cursor: {type: string, nullable: true}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/shared-copies/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Tie a file in the user's own drive to its original, as Share in Photos does
      description: >
        If both are in one drive, the copy moves to the trash seconds after the original or a folder above it is deleted.
        The tie ends when the copy is changed, renamed, moved or deleted, when a folder above it is moved or deleted, and
        when the user moves the original to another drive.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [original]
              properties:
                original: {type: string, description: The ID of a file that the user can read}
      responses:
        "204": {description: Recorded}
        default: {$ref: "#/components/responses/Problem"}
  /v1/favorites:
    get:
      summary: List the user's favorites, newest first
      responses:
        "200":
          description: The favorites that the user can open and that aren't in the trash
          content:
            application/json:
              schema:
                type: object
                required: [files, unavailable]
                properties:
                  files: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/File"}}
                  unavailable: {type: array, maxItems: 1000, items: {type: string}, description: The drives that didn't answer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/favorites/{id}:
    parameters: [{$ref: "#/components/parameters/id"}]
    put:
      summary: Add a file or folder to the user's favorites, of which there may be 1,000
      responses:
        "204": {description: Added}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Remove a file or folder from the user's favorites
      responses:
        "204": {description: Removed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/activity:
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      summary: List the latest changes to a file or folder since the user got access, newest first
      responses:
        "200":
          description: At most 50 changes of the last 90 days. Older ones may be missing in a busy drive
          content:
            application/json:
              schema:
                type: object
                required: [entries, complete]
                properties:
                  complete: {type: boolean, description: Whether the list reaches back to the item's creation}
                  entries:
                    type: array
                    maxItems: 50
                    items:
                      type: object
                      required: [time, action, username]
                      properties:
                        time: {type: string, format: date-time}
                        action: {type: string, enum: [created, changed, renamed, moved, deleted, restored]}
                        username: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/folders:
    post:
      summary: Create a folder
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                path: {type: string, nullable: true, description: The new folder}
                parent_id: {type: string, nullable: true, description: "Its parent folder, instead of path"}
                name: {type: string, nullable: true, description: The name in that folder}
                parents: {type: boolean, nullable: true, description: Create missing parent folders}
      responses:
        "201": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/content/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema: {type: string}
        description: The file's path, such as ada/photos/a.jpg, or its ID. Slashes may be sent as `%2F`. Reads also take a fingerprint
        example: "ada:5"
    get:
      summary: Download a file. Range and conditional requests follow RFC 9110
      parameters:
        - {name: download, in: query, schema: {type: boolean}, description: Send the file as an attachment}
        - {name: version_id, in: query, schema: {type: string}, description: Defaults to the current version}
        - {name: version, in: query, schema: {type: string}, description: Any value that makes the URL differ for caches. It selects nothing}
      responses:
        "200":
          description: The whole file
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            "*/*": {schema: {type: string, format: binary}}
        "206":
          description: The requested ranges
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            "*/*": {schema: {type: string, format: binary}}
        "304": {description: The cached copy is current}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: Get a file's headers
      parameters:
        - {name: download, in: query, schema: {type: boolean}, description: As for GET}
        - {name: version_id, in: query, schema: {type: string}, description: As for GET}
        - {name: version, in: query, schema: {type: string}, description: As for GET}
      responses:
        "200": {description: The file exists}
        "304": {description: The cached copy is current}
        default: {description: "An error, without a body"}
    put:
      summary: Upload a file. Its previous content is kept as a version (compressible)
      parameters:
        - {name: parents, in: query, schema: {type: boolean}, description: Create missing parent folders}
        - name: modified_at
          in: query
          schema: {type: string, format: date-time}
          description: The file's modification time on the client
        - {name: executable, in: query, schema: {type: boolean}}
        - {name: owner_only, in: query, schema: {type: boolean}}
        - {name: untrusted, in: query, schema: {type: boolean}, description: "With virus scanning, block the content until it is clean, like an upload through a link"}
        - name: conflict_of
          in: query
          schema: {type: string}
          description: >
            For a conflict copy that no user has asked for: the original's ETag in the state that the copy comes from,
            or `unknown`. The response is 409 `wider-audience` unless all readers of the folder could see that state
        - {name: compression, in: query, schema: {$ref: "#/components/schemas/Compression"}}
        - {name: encoding, in: query, schema: {type: string}, description: "The character encoding of a text file, such as `windows-1251`"}
        - {$ref: "#/components/parameters/ifMatch"}
        - name: If-None-Match
          in: header
          schema: {type: string, enum: ['*']}
          description: Fail if the file exists
      requestBody:
        required: true
        content:
          "application/octet-stream": {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/File"}
        "201": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/archive/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema: {type: string}
        description: The folder's path including its slashes, such as ada/photos, or its ID
        example: ada
    get:
      summary: Download a folder as an archive
      description: >
        A zip archive has a length and an ETag, and its download can be resumed at any edge with a range request, as
        long as the folder hasn't changed. A tar archive can't be resumed, but can hold any number of files.
        An item that is moved within the folder meanwhile is at its new path, and may be at its old one too.
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [zip, tar], default: zip}}
        - name: only
          in: query
          schema: {type: string}
          description: >
            Limits a zip archive to these files, at any depth in the folder. It lists the parts of their IDs after the
            colon, such as 1k9x,1k9y.
        - name: If-Range
          in: header
          schema: {type: string}
          description: The ETag of the partially downloaded archive
      responses:
        "200":
          description: The whole archive
          headers:
            ETag: {schema: {type: string}, description: Zip archives only}
          content:
            application/zip: {schema: {type: string, format: binary}}
            application/x-tar: {schema: {type: string, format: binary}}
        "206":
          description: One range of a zip archive
          content:
            application/zip: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: Get an archive's headers
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [zip, tar], default: zip}}
        - {name: only, in: query, schema: {type: string}, description: As for GET}
      responses:
        "200": {description: The folder exists}
        default: {description: "An error, without a body"}
  /v1/uploads:
    get:
      summary: List the user's unfinished uploads in their own drive, their teams' drives, and those of their accepted shares
      parameters:
        - name: drive
          in: query
          schema: {type: string}
          description: List all users' uploads to this drive instead. Drive managers only, who can also cancel them
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: The uploads, without their parts
          content:
            application/json:
              schema:
                type: object
                required: [uploads, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  uploads: {type: array, items: {$ref: "#/components/schemas/Upload"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Start a resumable upload
      description: >
        Parts can be sent to any edge, in any order and in parallel. The file appears when the last one arrives. If
        you send `content_hash` or `chunks`, you get back your unfinished upload of the same content, if there is one.
        Preconditions are evaluated when the file appears and, with `content_hash`, also now. Send only the parts
        that the response lists as `missing`. If the drive has them all, the response already has the `file`.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - name: If-None-Match
          in: header
          schema: {type: string, enum: ['*']}
          description: Fail if the file exists
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [size]
              properties:
                path: {type: string, nullable: true, description: The destination, example: ada/film.mp4}
                parent_id: {type: string, nullable: true, description: "The destination folder, instead of path"}
                name: {type: string, nullable: true, description: The name in that folder}
                file_id:
                  type: string
                  nullable: true
                  description: The file that gets a new version, instead of path
                size: {type: integer, minimum: 0, maximum: 43980465111040, example: 5000000}
                chunk_size:
                  type: integer
                  minimum: 262144
                  nullable: true
                  description: >-
                    Defaults to 4 MiB, or more if the file would have over 10,000 parts. An upload resumed by its
                    `content_hash` alone keeps its part size. Keeping `blocks`, and a `content_hash` for a file over
                    4 GiB, need a multiple of 4 MiB
                fingerprint: {$ref: "#/components/schemas/Fingerprint"}
                compression: {$ref: "#/components/schemas/Compression"}
                content_hash:
                  type: string
                  nullable: true
                  pattern: "^[0-9a-f]{64}$"
                  description: >-
                    The file's content hash. If the parts add up to another, the last one fails with 400
                    `content-mismatch` and the upload is cancelled. If you can read a file of at least 1 MiB with this
                    hash in the drive, no part needs to be sent
                base:
                  type: object
                  nullable: true
                  required: [file_id, version_id]
                  description: >-
                    A version of a file in the same drive, which `blocks` is compared with and patches copy from. It is
                    ignored if you can't read it
                  properties:
                    file_id: {type: string}
                    version_id: {type: string}
                blocks:
                  type: string
                  format: byte
                  nullable: true
                  description: >-
                    The concatenated SHA-256s of the file's 4 MiB blocks, at most 65,536. A part needn't be sent if
                    `base` has all its blocks, at any position, or another unfinished upload of yours with this content
                if_version: {type: string, nullable: true, description: Fail with 412 unless this is the file's version}
                if_absent: {type: boolean, nullable: true, description: Fail with 412 if the name is taken}
                if_move_keeps_readers: {$ref: "#/components/schemas/PlannedMove"}
                restore_generation: {type: string, nullable: true, description: Fail with 409 `drive-restored` if the drive has another}
                signed_urls:
                  type: boolean
                  nullable: true
                  description: If false, the response omits `chunks`, and you send them with your session
                chunks:
                  type: array
                  nullable: true
                  maxItems: 10000
                  description: The SHA-256 of each part, in hexadecimal
                  items: {type: string, pattern: "^[0-9a-f]{64}$"}
                mime_type: {type: string, maxLength: 255, nullable: true}
                modified_at:
                  type: string
                  format: date-time
                  nullable: true
                  description: The file's modification time on the client
                executable: {type: boolean, nullable: true}
                owner_only: {type: boolean, nullable: true}
                parents: {type: boolean, nullable: true, description: Create missing parent folders}
                keep_both:
                  type: boolean
                  nullable: true
                  description: >-
                    If a file with this name exists, store the upload under another name. That also happens without
                    this member if the other file was created after the upload started
      responses:
        "201": {$ref: "#/components/responses/Upload"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      summary: Get an upload, with a new URL for each missing part
      responses:
        "200": {$ref: "#/components/responses/Upload"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Cancel an upload
      responses:
        "204": {description: The upload and its parts are deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}/chunks/{number}:
    put:
      summary: Upload a part, with a session or to its signed URL (compressible)
      description: >
        With a session, the body can be a patch in the format of librsync's `rdiff delta`. Its copy commands have
        offsets in the upload's `base`, and there may be 1,024 of them. A patch fails with
        400 `invalid-patch` if it is malformed, and with 409 `base-gone` if the base can't be read. A stored part
        stays stored if the file is then refused: complete the upload later, or cancel it.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: number, in: path, required: true, schema: {type: integer, minimum: 1, maximum: 10000}}
        - name: sha256
          in: query
          schema: {type: string, pattern: '^[0-9a-f]{64}$'}
          description: The part is rejected unless it has this hash, after any patch is applied
        - name: complete
          in: query
          schema: {type: boolean, default: true}
          description: With `false`, the last part doesn't store the file. `POST /v1/uploads/{id}/complete` then does
        - name: offset
          in: query
          schema: {type: integer, minimum: 0, default: 0}
          description: >
            With a session, a part of up to 32 MiB can be sent in consecutive ranges. A range is ignored unless it
            begins where the stored bytes end, so continue at the response's `offset`
        - name: length
          in: query
          schema: {type: integer}
          description: >
            The size of the range after any patch is applied, by default the rest. Other ranges have at least 16 KiB,
            and a busy server may refuse more than 512 KiB with 503
      requestBody:
        required: true
        content:
          "application/x-rdiff-delta": {schema: {type: string, format: binary}}
          "application/octet-stream": {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The part is stored up to `offset`
          headers:
            ETag: {schema: {type: string}}
          content:
            application/json:
              schema:
                type: object
                required: [status, offset, file]
                properties:
                  status: {type: string, enum: [uploading, uploaded]}
                  offset: {type: integer, format: int64}
                  file:
                    nullable: true
                    description: The file, if this part completed the upload
                    allOf:
                      - {$ref: "#/components/schemas/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}/complete:
    post:
      summary: Complete an upload whose parts have all arrived
      description: >
        This is needed only if the parts were sent with `complete=false`, or the last one returned an error because the
        folder was deleted (`folder-gone`) or the name was taken.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                path: {type: string, nullable: true, description: A new path in the same drive}
                parent_id: {type: string, nullable: true, description: "A new folder, instead of path"}
                name: {type: string, nullable: true, description: A new name in that folder}
                if_move_keeps_readers: {$ref: "#/components/schemas/PlannedMove"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs:
    get:
      summary: List the user's running copy, move and rewind jobs, and the latest that ended within a day
      responses:
        "200":
          description: The jobs
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs: {type: array, maxItems: 100, items: {$ref: "#/components/schemas/Job"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Copy or move several items into a folder, as one job
      description: >-
        The items keep their names. One that can't be transferred, for example because its name is taken, stays where
        it is, and the job goes on and ends as `failed`. A full drive stops the job. Items that are done stay done.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [kind, items, parent_id]
              properties:
                kind: {type: string, enum: [copy, move], description: A move must be to another drive}
                items: {type: array, minItems: 1, maxItems: 2500, items: {type: string}, description: IDs in one drive}
                parent_id: {type: string, description: The ID of the destination folder}
      responses:
        "202": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{id}:
    get:
      summary: Get a job's progress
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The job
          content:
            application/json: {schema: {$ref: "#/components/schemas/Job"}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Cancel a job
      description: >-
        It stops within a second, removes a partly copied folder, and then has the status `canceled`. A job that has
        ended stays as it is.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The job was told to stop}
        default: {$ref: "#/components/responses/Problem"}
  /v1/audit:
    get:
      summary: List a drive's audit log of the last 90 days, newest first. Drive managers only
      description: >
        With `about=account`, the response has only the sign-ins and changes of the account with the drive's name.
        Administrators can request this for any user. Such a page may have fewer entries than `limit`, or none, so
        continue as long as there is a `next_cursor`.
      parameters:
        - {name: about, in: query, schema: {type: string, enum: [account]}}
        - {name: drive, in: query, schema: {type: string}, description: Defaults to the user's own drive}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200":
          description: One page
          content:
            application/json:
              schema:
                type: object
                required: [entries, next_cursor]
                properties:
                  next_cursor: {type: string, nullable: true}
                  entries:
                    type: array
                    items:
                      type: object
                      required: [time, action, username, name, description, changes, details, file_id, count, address, session]
                      properties:
                        time: {type: string, format: date-time}
                        action:
                          type: string
                          enum:
                            [read, created, changed, moved, deleted, permanentlyDeleted, shared, unshared, linkCreated,
                             linksListed, released,
                             linkDeleted, linkChanged, linkCopied, signedIn, passwordChanged, userChanged, userRemoved,
                             identityLinked, identityUnlinked, suspended, resumed, promotedByGroup, demotedByGroup,
                             twoFactorChanged, passwordReset, accessKeyCreated, accessKeyDeleted, memberAdded,
                             webhookCreated, webhookDeleted, bucketTransferred, bucketDeleted,
                             bucketChanged, objectChanged,
                             memberRemoved, driveTransferred, versionsDeleted, lockBroken, renamed, restored,
                             signInFailed, configChanged, emailChanged, passwordRecovered, linkMailed]
                        username: {type: string}
                        name: {type: string, description: The name of the file or account at that time}
                        description: {type: string, example: Shared “photos” with anna as editor}
                        details:
                          type: object
                          description: >
                            What changed, as far as it applies: `user`, `role`, `previousRole`, `previousName`,
                            `previousFolder`, `folder`, `replaced`, `changed`, `label`, `expires`, `password`,
                            `maxDownloads`, `publicCache`, `twoFactor`, `quota`, `reason`, `scope`, `sender` and `omitted`.
                            A setting that was removed is `none`.
                          additionalProperties: {type: string}
                        changes:
                          type: array
                          description: What an administrator changed in the account
                          items:
                            type: string
                            enum:
                              [created, promoted, demoted, disabled, enabled, profile, quota, buckets, branding,
                               directory-on, directory-off, member-links-on, member-links-off, two-factor-required,
                               two-factor-optional]
                        file_id: {type: string, nullable: true}
                        count: {type: integer, description: Reads of a file within 10 seconds are counted together}
                        address: {type: string, description: The client's address}
                        session: {type: string, description: The label of the session or link}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash:
    get:
      summary: List a drive's trash, most recently deleted first
      parameters:
        - {name: drive, in: query, schema: {type: string}, description: Defaults to the user's own drive}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200": {$ref: "#/components/responses/Files"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Empty the trash. Drive managers only. Sensitive
      parameters:
        - {name: drive, in: query, schema: {type: string}, description: Defaults to the user's own drive}
      responses:
        "204": {description: The items are permanently deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/{id}/restore:
    post:
      summary: Restore an item to its former folder, or to the nearest remaining ancestor
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, nullable: true, description: "A new name, if the old one is taken"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/{id}:
    delete:
      summary: Permanently delete an item in the trash. Drive managers only. Sensitive
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: The item is permanently deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/tree/{id}:
    get:
      summary: List everything below a folder, or get its digest
      description: >
        Each folder comes before its contents. An entry's `path` has only its name, so use `parent_id`. If
        `folder.change` is the same on all pages, they are a snapshot. Otherwise items may be missing or repeated,
        which `/v1/changes` repairs, given a cursor from before the listing. When it reports a folder that was
        `interrupted`, list that folder again.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {$ref: "#/components/parameters/cursor"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {$ref: "#/components/parameters/fields"}
        - {$ref: "#/components/parameters/restore_generation"}
        - {$ref: "#/components/parameters/snapshot"}
        - {$ref: "#/components/parameters/placeholders"}
        - name: digest
          in: query
          schema: {type: boolean, default: false}
          description: Return `digest` instead of `files`
      responses:
        "200":
          description: One page
          content:
            application/json:
              schema:
                type: object
                required: [folder, interrupted, next_cursor]
                properties:
                  folder: {$ref: "#/components/schemas/File"}
                  files: {type: array, items: {$ref: "#/components/schemas/Entry"}}
                  digest:
                    type: string
                    description: >-
                      The XOR of the SHA-256 of `NUMBER/PARENT/NAME/VERSION` for each item of the page, in hexadecimal.
                      The numbers are the parts of `id` and `parent_id` after the colon, the name is in NFC, and a
                      folder's `version_id` is empty. XOR the pages' digests to get the tree's
                  interrupted:
                    type: array
                    items: {type: string}
                    description: The IDs of folders that were moved or deleted before all their contents were listed
                  next_cursor: {type: string, nullable: true}
                  snapshot: {type: string, description: "The snapshot that was read, if one was requested"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/mounts:
    get:
      summary: List the shares and team drives that the user can sync
      description: >
        The lists are complete for the shares that the user has answered, or the request fails. An unanswered share
        appears only where a client needs it to judge a revocation. A session that is limited to a folder must name
        it in `folder`, and gets only IDs in that folder's drive, in `hidden` and `revoked`.
      parameters:
        - name: folder
          in: query
          schema: {type: string}
          description: The ID of a synced folder that has gone missing. Its share is then listed even if it was never answered
      responses:
        "200":
          description: The mounts, under the names that they have over WebDAV
          content:
            application/json:
              schema:
                type: object
                required: [own_drive, mounts, hidden, revoked]
                properties:
                  own_drive: {type: string, description: The name of the user's own drive}
                  mounts:
                    type: array
                    items:
                      type: object
                      required: [id, name, origin]
                      properties:
                        id: {type: string}
                        name: {type: string, example: Plans (anna)}
                        origin: {type: string, enum: [share, team-share, team-drive]}
                  hidden:
                    type: array
                    items: {type: string}
                    description: The IDs of shares without a mount, such as declined ones. A drive's root stands for shares in it that may have been missed
                  revoked:
                    type: array
                    items: {type: string}
                    description: The IDs of shares that were revoked in the last 90 days
        default: {$ref: "#/components/responses/Problem"}
  /v1/changes:
    get:
      summary: List the changes below a folder
      description: >
        First get a cursor by omitting `since`, then list the folder. From then on, pass the latest cursor. A folder
        that is new to the client is reported without its contents, so list it. A `changed` entry has an item's
        current name and folder, including after a move. A `left` entry means that the item is no longer anywhere
        below the folder. Apply entries in order; an item may be reported more than once, and before its folder. When
        `has_more` is false, the result equals the tree at that moment. Only then delete the items that have left,
        along with anything still in them. After `reset`, list everything again. With `restore_generation`, a reset means only that the
        cursor has expired; the request gets 409 instead if the drive lacks the cursor's history, because it was restored
        from a backup or snapshot, or the folder changed more than 90 days ago. Don't take what is then missing for deleted.
      parameters:
        - name: folder
          in: query
          schema: {type: string}
          description: The ID of a folder. Defaults to the user's own drive
        - {name: since, in: query, schema: {type: string}}
        - name: seen
          in: query
          schema: {type: string}
          description: >
            Up to 64 `change` numbers, separated by commas, that the client has got since its cursor, as from its own
            writes. They are checked like the cursor, and `wait` is ignored
        - name: wait
          in: query
          schema: {type: integer, minimum: 0, maximum: 60, default: 0}
          description: Seconds to wait for a change
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {name: locks, in: query, schema: {type: boolean, default: false}, description: Also return `lock_state`}
        - name: ancestors
          in: query
          schema: {type: boolean, default: false}
          description: Also report the folders above a change, with their new totals and `change`
        - {$ref: "#/components/parameters/fields"}
        - {$ref: "#/components/parameters/restore_generation"}
        - {$ref: "#/components/parameters/snapshot"}
        - {$ref: "#/components/parameters/placeholders"}
      responses:
        "200":
          description: The changes, and the next cursor
          content:
            application/json:
              schema:
                type: object
                required: [reset, changes, cursor, has_more, role, folder, restore_generation, time]
                properties:
                  folder: {$ref: "#/components/schemas/File"}
                  restore_generation: {type: string, description: Changes when the drive is restored from a backup or marked as restored}
                  time: {type: string, format: date-time, description: The edge's clock}
                  lock_state: {type: string, description: "Changes when anything in the folder is locked or unlocked, for which `changes` has no entry"}
                  reset: {type: boolean}
                  role: {type: string, enum: [viewer, editor, manager], description: The session's role on the folder}
                  editable:
                    type: array
                    items: {type: string}
                    description: >-
                      On the last page for a viewer, the items below the folder that are shared with them or their
                      teams, and that the session may edit with all their contents. It covers the first three pages
                      of the user's shares. A new grant appears after a moment, and causes no entry in `changes`
                  has_more: {type: boolean}
                  snapshot: {type: string, description: "The snapshot that was read, if one was requested"}
                  cursor: {type: string}
                  changes:
                    type: array
                    items:
                      type: object
                      required: [kind]
                      properties:
                        kind: {type: string, enum: [changed, left]}
                        file: {$ref: "#/components/schemas/Entry"}
                        id: {type: string}
                        parent_id: {type: string, description: A folder that the item has left}
        default: {$ref: "#/components/responses/Problem"}
  /v1/notifications:
    get:
      summary: Wait for changes in any drive or shared folder
      description: >
        Over a WebSocket, each change is a text message with one entry of `folders`. A message is also sent when the
        session's role on a folder changes, or when it loses access, after which `/v1/changes` returns 404 for it. A
        plain request is a long poll, which returns as soon as the state differs from `since`. Use `/v1/changes` to
        find out what changed in a folder. Only accepted shares are reported. An idle WebSocket gets an unsolicited
        pong every 30 seconds. If the connection fails, or you get 429, wait for a random time before you try again.
      parameters:
        - {name: since, in: query, schema: {type: string}, description: The `state` of the previous response}
        - name: folder
          in: query
          schema: {type: string}
          description: The ID of the only folder to report, which may be any that you can see. Losing it closes the WebSocket
        - name: account
          in: query
          schema: {type: boolean}
          description: >
            Also send a message with the ID `account` when the user's notifications or shares change. WebSocket only
        - name: wait
          in: query
          schema: {type: integer, minimum: 0, maximum: 60, default: 30}
          description: Seconds to wait for a change
      responses:
        "101": {description: The connection is upgraded to WebSocket (RFC 6455)}
        "200":
          description: All drives and accepted shares, and the number of the last change in each
          content:
            application/json:
              schema:
                type: object
                required: [state, folders]
                properties:
                  state: {type: string}
                  folders:
                    type: array
                    items:
                      type: object
                      required: [id, change]
                      properties:
                        id: {type: string}
                        change: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /files:
    post:
      tags: [presigned]
      summary: Upload a file in one request (compressible)
      description: >
        The name is the first of the parameter `name`, the form's `name`, and the `filename` of `Content-Disposition`.
        Without any, the server generates one, except for `application/json`: that gets 400, since it is probably meant
        for `POST /files/presigned-url`. An existing file gets a new version.
      parameters:
        - {name: name, in: query, schema: {type: string}, example: docs/small.bin}
        - {name: compression, in: query, schema: {$ref: "#/components/schemas/Compression"}}
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
          multipart/form-data:
            schema:
              type: object
              required: [file]
              properties:
                name: {type: string, description: It must precede the file}
                file: {type: string, format: binary}
      responses:
        "201":
          description: The file is stored
          content:
            application/json:
              schema:
                type: object
                required: [file_id, name, size]
                properties:
                  file_id: {type: string}
                  name: {type: string}
                  size: {$ref: "#/components/schemas/Size"}
        default: {$ref: "#/components/responses/Problem"}
  /files/presigned-url:
    post:
      tags: [presigned]
      summary: Start or resume an upload
      description: >
        PUT each part that has a `url` to that URL, in any order. The file appears when the last one arrives, or at
        once if none is missing. Without `chunks`, a file of up to 5 GiB gets one `url`, and a larger one a URL for
        each `chunk_size` bytes. With `chunks`, repeat this request at any edge to resume. A part has no `url` if you
        can read it in the drive: in a file with this fingerprint, in the previous version, or in any file or
        unfinished upload of yours for which it was announced.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name, size]
              properties:
                name: {$ref: "#/components/schemas/RelativePath"}
                size: {$ref: "#/components/schemas/Size"}
                fingerprint: {$ref: "#/components/schemas/Fingerprint"}
                id: {$ref: "#/components/schemas/Fingerprint"}
                compression: {$ref: "#/components/schemas/Compression"}
                mimeType: {type: string, maxLength: 255, nullable: true, description: The media type if the name's extension has none}
                chunks:
                  type: array
                  maxItems: 10000
                  description: >-
                    In the file's order. Their sizes may differ or be left out, but must add up to the file's. Only an
                    empty file may have an empty part
                  items:
                    type: object
                    required: [id]
                    properties:
                      id: {$ref: "#/components/schemas/SHA256"}
                      size: {$ref: "#/components/schemas/Size"}
            example:
              name: docs/hashed.txt
              size: 1
              chunks: [{id: 2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881, size: 1}]
      responses:
        "201": {$ref: "#/components/responses/PresignedUpload"}
        default: {$ref: "#/components/responses/Problem"}
  /files/upload:
    post:
      tags: [presigned]
      summary: Start an upload in parts whose size the server chooses
      description: >
        Cut the file into parts of `chunk_size` bytes, and PUT each to its URL. The file appears when the last one
        arrives. The URLs are null if a verified file has the `fingerprint`.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [metadata]
              properties:
                metadata:
                  type: object
                  required: [name, size]
                  properties:
                    name: {$ref: "#/components/schemas/RelativePath"}
                    size: {$ref: "#/components/schemas/Size"}
                    fingerprint: {$ref: "#/components/schemas/Fingerprint"}
                    compression: {$ref: "#/components/schemas/Compression"}
                    type: {type: string, maxLength: 255, nullable: true, description: The media type}
            example: {metadata: {name: docs/film.mp4, size: 5000000, type: video/mp4}}
      responses:
        "201": {$ref: "#/components/responses/PresignedUpload"}
        default: {$ref: "#/components/responses/Problem"}
  /files/{id}:
    get:
      tags: [presigned]
      summary: Get a file, or the state of its upload
      description: Your own unfinished upload is shown in place of the file that it would replace.
      parameters:
        - {$ref: "#/components/parameters/idOrFingerprint"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      tags: [presigned]
      summary: Cancel an upload, or move a file or folder to the trash
      description: >
        If you have unfinished uploads of the file, this cancels them, and leaves the file as it is. Otherwise it
        deletes the file. For ten minutes after a cancellation, the call only repeats that answer; to delete the file then, add
        `If-Match`, or use `/v1`. A fingerprint in place of the ID only ever cancels.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}, example: "ada:7"}
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "200":
          description: The upload is canceled, or the item is in the trash
          content:
            application/json:
              schema:
                type: object
                required: [status]
                properties:
                  status: {type: string, enum: [canceled, deleted]}
        default: {$ref: "#/components/responses/Problem"}
  /files/{id}/chunks:
    patch:
      tags: [presigned]
      summary: Check that parts have arrived
      description: >
        This call is optional, since the server records each part itself. The response is 409 with the type
        `incomplete` if a part with the status `uploaded` isn't stored, or has another ETag. Otherwise it is the file without `chunks`,
        whose `status` is `uploading` until the upload is complete.
      parameters:
        - {$ref: "#/components/parameters/idOrFingerprint"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [chunks]
              properties:
                chunks:
                  type: array
                  minItems: 1
                  maxItems: 10000
                  items:
                    type: object
                    required: [id, status]
                    properties:
                      id: {$ref: "#/components/schemas/SHA256"}
                      status: {type: string, enum: [not-uploaded, uploading, uploaded]}
                      etag: {type: string, description: The ETag that the part's upload has returned}
                      ETag: {type: string, description: The same as `etag`}
            example:
              chunks: [{id: 2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881, status: uploaded}]
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /files/{id}/presigned-url:
    get:
      tags: [presigned]
      summary: Get a signed URL that downloads a file
      parameters:
        - {$ref: "#/components/parameters/idOrFingerprint"}
      responses:
        "200": {$ref: "#/components/responses/PresignedDownload"}
        default: {$ref: "#/components/responses/Problem"}
  /files/download/{id}:
    get:
      tags: [presigned]
      summary: Get a signed URL that downloads a file
      description: >
        This is the same as `GET /files/{id}/presigned-url`.
      parameters:
        - {$ref: "#/components/parameters/idOrFingerprint"}
      responses:
        "200": {$ref: "#/components/responses/PresignedDownload"}
        default: {$ref: "#/components/responses/Problem"}
  /files/metadata/{id}:
    get:
      tags: [presigned]
      summary: Get a file's metadata
      parameters:
        - {$ref: "#/components/parameters/idOrFingerprint"}
      responses:
        "200":
          description: The metadata
          content:
            application/json:
              schema:
                type: object
                required: [metadata]
                properties:
                  metadata: {$ref: "#/components/schemas/FileMetadata"}
        default: {$ref: "#/components/responses/Problem"}
  /files/share:
    post:
      tags: [presigned]
      summary: Share a file or folder with users or teams
      description: >
        Name at least one in `shared_with` or `users`. If a name is unknown, nothing is shared.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [file_id]
              properties:
                file_id: {type: string, description: "An ID, or the fingerprint of exactly one file in your drive"}
                shared_with: {$ref: "#/components/schemas/Recipients"}
                users: {$ref: "#/components/schemas/Recipients"}
                permissions:
                  type: string
                  nullable: true
                  enum: [read, write, uploader, viewer, editor, manager, null]
                  description: The default is `read`, which is the role `viewer`. `write` is `editor`
                auth_token: {description: The session token. It is ignored if there is an `Authorization` header}
            example: {file_id: "ada:5", shared_with: [grace], permissions: read}
      responses:
        "201":
          description: The item is shared
          content:
            application/json:
              schema:
                type: object
                required: [share_id, status]
                properties:
                  share_id: {type: string, description: The item's ID}
                  status: {type: string, enum: [shared]}
        default: {$ref: "#/components/responses/Problem"}
  /api/initiate-upload:
    post:
      tags: [presigned]
      summary: Start a multipart upload, whose size needn't be known
      description: >
        The calls under `/api` need a session with access to all of the user's files.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [fileName]
              properties:
                fileName: {$ref: "#/components/schemas/RelativePath"}
            example: {fileName: docs/parts.bin}
      responses:
        "200":
          description: The upload has started
          content:
            application/json:
              schema:
                type: object
                required: [uploadId]
                properties:
                  uploadId: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /api/get-presigned-url:
    post:
      tags: [presigned]
      summary: Get the URL for one part
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [fileName, uploadId, partNumber]
              properties:
                fileName: {$ref: "#/components/schemas/RelativePath"}
                uploadId: {type: string}
                partNumber: {$ref: "#/components/schemas/PartNumber"}
            example: {fileName: docs/parts.bin, uploadId: "0123456789abcdef0123456789abcdef", partNumber: 1}
      responses:
        "200":
          description: The URL
          content:
            application/json:
              schema:
                type: object
                required: [presignedUrl]
                properties:
                  presignedUrl: {type: string, description: PUT the part to it within 7 days. It needs no session}
        default: {$ref: "#/components/responses/Problem"}
  /api/parts/{uploadId}/{partNumber}:
    put:
      tags: [presigned]
      summary: Upload a part, with a session or to its presigned URL (compressible)
      parameters:
        - {name: uploadId, in: path, required: true, schema: {type: string}, example: "0123456789abcdef0123456789abcdef"}
        - {name: partNumber, in: path, required: true, schema: {type: integer, minimum: 1, maximum: 10000}, example: 1}
        - {name: fileName, in: query, required: true, schema: {type: string}, example: docs/parts.bin}
      requestBody:
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The part is stored
          headers:
            ETag: {required: true, schema: {type: string}, description: Needed to complete the upload}
        default: {$ref: "#/components/responses/Problem"}
  /api/complete-upload:
    post:
      tags: [presigned]
      summary: Complete a multipart upload
      description: >
        The file consists of the listed parts, in the order of their numbers. The response is 409 with the type
        `incomplete` if one is missing or has another ETag. The request can be repeated.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [fileName, uploadId, parts]
              properties:
                fileName: {$ref: "#/components/schemas/RelativePath"}
                uploadId: {type: string}
                parts:
                  type: array
                  minItems: 1
                  maxItems: 10000
                  items:
                    type: object
                    required: [PartNumber, ETag]
                    properties:
                      PartNumber: {$ref: "#/components/schemas/PartNumber"}
                      ETag: {type: string, maxLength: 128, description: With or without its quotes}
            example:
              fileName: docs/parts.bin
              uploadId: "0123456789abcdef0123456789abcdef"
              parts: [{PartNumber: 1, ETag: 9dd4e461268c8034f5c8564e155c67a6}]
      responses:
        "200":
          description: The file is stored
          content:
            application/json:
              schema:
                type: object
                required: [status, size, ETag]
                properties:
                  status: {type: string, enum: [uploaded]}
                  size: {$ref: "#/components/schemas/Size"}
                  ETag: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /dropbox/v1/files:
    $ref: "#/paths/~1files"
  /dropbox/v1/files/presigned-url:
    $ref: "#/paths/~1files~1presigned-url"
  /dropbox/v1/files/upload:
    $ref: "#/paths/~1files~1upload"
  /dropbox/v1/files/{id}:
    $ref: "#/paths/~1files~1%7Bid%7D"
  /dropbox/v1/files/{id}/chunks:
    $ref: "#/paths/~1files~1%7Bid%7D~1chunks"
  /dropbox/v1/files/{id}/presigned-url:
    $ref: "#/paths/~1files~1%7Bid%7D~1presigned-url"
  /dropbox/v1/files/download/{id}:
    $ref: "#/paths/~1files~1download~1%7Bid%7D"
  /dropbox/v1/files/metadata/{id}:
    $ref: "#/paths/~1files~1metadata~1%7Bid%7D"
  /dropbox/v1/files/share:
    $ref: "#/paths/~1files~1share"
components:
  securitySchemes:
    session: {type: http, scheme: bearer}
  parameters:
    report_format:
      name: format
      in: query
      schema: {type: string, enum: [json, csv], default: json}
      description: CSV is an attachment with the members of the list as its columns. Without `limit`, it has all pages
    utc_offset:
      name: utc_offset
      in: query
      schema: {type: integer, minimum: -1440, maximum: 1440, default: 0}
      description: The user's time zone in minutes east of UTC, for photos whose time is known only in UTC
    id: {name: id, in: path, required: true, schema: {type: string}, example: "ada:2"}
    idOrFingerprint:
      name: id
      in: path
      required: true
      schema: {type: string}
      example: "ada:5"
      description: A file's ID, or its fingerprint
    whole_limit:
      name: limit
      in: query
      schema: {type: integer, minimum: 1, maximum: 1000}
      description: >-
        The size of a page. Without `limit` and `cursor`, the response is the whole list, or 400 if that doesn't fit
        into one page of 1,000
    cursor: {name: cursor, in: query, schema: {type: string}, description: "The next_cursor of the previous page. A page may be short or empty: only a null next_cursor ends a listing"}
    snapshot:
      name: snapshot
      in: query
      schema: {type: string}
      description: >
        Reads several pages of `/v1/tree` and `/v1/changes` from one state of the drive, so that writers can't prolong
        them. Pass 0 at first, and then always the `snapshot` of the latest response. It changes when the server has moved
        on to a newer state: after a minute or more without a request, after an hour plus a second per item, or under load.
        To release a snapshot and get a new one, pass its 64-bit complement
    placeholders:
      name: placeholders
      in: query
      schema: {type: boolean}
      description: >
        After 10 minutes, items that have left the share don't end the snapshot, but have `change` 0 and only their real IDs and sizes.
        Pass it for every page of a listing
    restore_generation:
      name: restore_generation
      in: query
      schema: {type: string}
      description: The `restore_generation` from `/v1/changes`. If the drive now has another, the request gets 409 `drive-restored`
    fields:
      name: fields
      in: query
      schema: {type: string}
      example: id,name,size
      description: The members to include for each entry. Defaults to all
    prefer:
      name: Prefer
      in: header
      schema: {type: string}
      description: >-
        With `respond-async`, the response is a job that runs in the background (RFC 7240). Moves within a drive
        always complete immediately
    ifMatch:
      name: If-Match
      in: header
      schema: {type: string}
      description: Fail with 412 unless the item has this ETag
    ifNoneMatch:
      name: If-None-Match
      in: header
      schema: {type: string, enum: ["*"]}
      description: Fail with 412 if the file exists
  requestBodies:
    Target:
      required: true
      content:
        application/json:
          schema:
            type: object
            properties:
              path: {type: string, nullable: true, description: The destination}
              parent_id: {type: string, nullable: true, description: "The destination folder, instead of path"}
              name: {type: string, nullable: true, description: The name in that folder}
              parents: {type: boolean, nullable: true, description: Create missing parent folders}
              replace:
                type: boolean
                nullable: true
                description: For copies, store the content as a new version of an existing file at the destination
    NewDrive:
      required: true
      content:
        application/json:
          schema:
            type: object
            required: [name]
            properties:
              name: {type: string, minLength: 3, maxLength: 40}
              quota_bytes: {type: integer, minimum: 0, nullable: true}
  responses:
    Authorization:
      description: Send the browser to this URL. It needs the cookie that this response sets when it comes back
      content:
        application/json:
          schema:
            type: object
            required: [url]
            properties:
              url: {type: string}
    Name:
      description: Created
      content:
        application/json:
          schema:
            type: object
            required: [name]
            properties:
              name: {type: string}
    Job:
      description: The job has started. Poll it until its status is no longer `running`
      headers:
        Location: {schema: {type: string}}
      content:
        application/json: {schema: {$ref: "#/components/schemas/Job"}}
    Upload:
      description: The upload, with a URL for each missing part
      content:
        application/json:
          schema:
            allOf:
              - $ref: "#/components/schemas/Upload"
              - type: object
                required: [missing, file]
                properties:
                  missing:
                    type: array
                    description: The parts that aren't stored, as ascending ranges of first and last number
                    items: {type: array, minItems: 2, maxItems: 2, items: {type: integer, minimum: 1, maximum: 10000}}
                  file:
                    nullable: true
                    description: The file, if this request completed the upload
                    allOf:
                      - {$ref: "#/components/schemas/File"}
                  chunks:
                    type: array
                    items:
                      type: object
                      required: [number, size, status, url, sha256]
                      properties:
                        number: {type: integer, minimum: 1, maximum: 10000}
                        size: {oneOf: [{type: integer, minimum: 0, nullable: true}, {type: string}], description: Null if the parts are uneven}
                        status: {type: string, enum: [uploaded, not-uploaded]}
                        url:
                          type: string
                          nullable: true
                          description: >-
                            PUT the part to this URL within 7 days. It needs no session, and works on any edge if you
                            replace the host
                        sha256:
                          type: string
                          nullable: true
                          description: >-
                            The hexadecimal hash of a stored part, until the upload is complete. Compare it with your
                            data before you resume an upload
    PresignedUpload:
      description: The upload, with a URL for each missing part
      content:
        application/json: {schema: {$ref: "#/components/schemas/PresignedUpload"}}
    PresignedDownload:
      description: The URL of the current version
      content:
        application/json:
          schema:
            type: object
            required: [download_url, metadata]
            properties:
              download_url:
                type: string
                description: GET it within five minutes, without a session. It supports ranges, and may name a cache node
              metadata: {$ref: "#/components/schemas/FileMetadata"}
    Session:
      description: Signed in. The token can't be retrieved later
      content:
        application/json:
          schema:
            type: object
            required: [token, id, user]
            properties:
              token: {type: string}
              id: {type: string}
              user: {type: object, required: [username], properties: {username: {type: string}}}
    Grants:
      description: A page of about 1,000 grants, from the top folder down
      content:
        application/json:
          schema:
            type: object
            required: [grants, next_cursor]
            properties:
              next_cursor: {type: string, nullable: true}
              grants: {type: array, items: {$ref: "#/components/schemas/Grant"}}
    File:
      description: The file or folder in its current state
      headers:
        ETag: {schema: {type: string}}
      content:
        application/json: {schema: {$ref: "#/components/schemas/File"}}
    Files:
      description: One page
      content:
        application/json:
          schema:
            type: object
            required: [files, next_cursor]
            properties:
              files: {type: array, items: {$ref: "#/components/schemas/File"}}
              next_cursor: {type: string, nullable: true}
    Problem:
      description: >-
        An error, and how to resolve it. After a 429 of type `overloaded`, wait for `Retry-After` and repeat the request
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    PlannedMove:
      type: object
      nullable: true
      required: [id, parent_id]
      description: >
        A condition on storing a file by `put`, `copy` or an upload: moving the item `id` into the folder `parent_id` would
        lose no readers (see `POST /v1/batch`). Otherwise the request fails with 412 `readers-lost` or
        `readers-added-and-lost`, or as that move would if you may not make it. An upload doesn't remember the condition, so
        send its parts with `complete=false`, and state it again when you complete it
      properties:
        id: {type: string}
        parent_id: {type: string}
    Webhook:
      type: object
      required: [id, host, url, folder_id, path, created_by, created_at, status, detail, deliveries]
      properties:
        id: {type: string}
        host: {type: string}
        url: {type: string, nullable: true}
        folder_id: {type: string}
        path: {type: string, nullable: true, description: Also null while the folder is in the trash}
        created_by: {type: string}
        created_at: {type: string, format: date-time}
        status: {type: string, enum: [active, retrying, suspended, disabled]}
        detail: {type: string, nullable: true, description: Why it isn't active}
        deliveries:
          type: array
          description: The last 20 attempts, newest first
          items: {$ref: "#/components/schemas/WebhookDelivery"}
    WebhookDelivery:
      type: object
      required: [id, test, time, succeeded, status, detail]
      properties:
        id: {type: string, description: The webhook-id header}
        test: {type: boolean}
        time: {type: string, format: date-time}
        succeeded: {type: boolean}
        status: {type: integer, nullable: true, description: Null if there was no response}
        detail: {type: string}
    Problem:
      type: object
      required: [type, title, status, detail, request_id]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        field: {type: string, description: "The parameter, header or member that is invalid"}
        request_id: {type: string}
        choices:
          type: array
          description: Up to 10 files that have an ambiguous fingerprint
          items: {type: object, required: [id, path], properties: {id: {type: string}, path: {type: string}}}
    Failure:
      type: object
      required: [problem]
      properties:
        problem: {$ref: "#/components/schemas/Problem"}
    Fetched:
      type: object
      required: [version_id, size, length]
      properties:
        version_id: {type: string}
        size: {$ref: "#/components/schemas/Size"}
        length: {$ref: "#/components/schemas/Size"}
    Size:
      oneOf:
        - {type: integer, minimum: 0}
        - {type: string}
    SHA256: {type: string, pattern: "^[0-9a-fA-F]{64}$", description: A SHA-256 in hexadecimal}
    Fingerprint:
      type: string
      nullable: true
      pattern: "^[0-9a-fA-F]{64}$"
      description: >-
        The SHA-256 of the whole file in hexadecimal, by which reads can then find the upload and the file. The server
        verifies it in the background. If you can read a verified file with this one in the
        drive, no part needs to be sent. It doesn't resume an upload: for that, send `chunks`, or get the upload by its
        ID and compare the stored parts' hashes yourself
    FingerprintStatus:
      type: string
      enum: [unverified, verified, mismatch]
      description: Present once the file has a fingerprint. A mismatch makes the version `damaged`
    Compression:
      type: string
      nullable: true
      maxLength: 32
      example: gzip
      description: >-
        How the client has compressed the file. The server only records this: sizes, hashes and downloads are those of
        the compressed bytes
    Damaged:
      type: boolean
      description: Present if the content doesn't have its hashes, or its declared fingerprint. Upload it again
    Unchecked:
      type: boolean
      description: Present until a file that was stored before the upgrade from 0.2.0 has been compared with its hashes
    RelativePath: {type: string, maxLength: 4096, description: "A name or path in the user's own drive, such as docs/a.txt"}
    PartNumber:
      oneOf:
        - {type: integer, minimum: 1, maximum: 10000}
        - {type: string, description: The same in decimal digits}
    Recipients:
      oneOf:
        - {type: array, maxItems: 1000, items: {type: string}}
        - {type: string, nullable: true}
    PresignedUpload:
      type: object
      required: [file_id, upload_id, status, chunk_size, upload_urls]
      properties:
        file_id: {type: string, description: The ID that the file will have}
        upload_id: {type: string, description: Its ID under `/v1/uploads`}
        status: {type: string, enum: [uploading, uploaded]}
        url: {type: string, nullable: true, description: "Present if there is one part, as in `upload_urls`"}
        chunk_size: {oneOf: [{type: integer, minimum: 0, nullable: true}, {type: string}], description: Null if the sizes differ or are unknown}
        upload_urls:
          type: array
          description: >-
            The URL of each part, or null if it is stored. A URL is valid for 7 days and needs no session. It leads to
            `PUT /v1/uploads/{id}/chunks/{number}`
          items: {type: string, nullable: true}
        chunks:
          type: array
          description: Present if the request listed the parts
          items:
            type: object
            required: [index, id, status, url]
            properties:
              index: {type: integer, minimum: 0}
              id: {$ref: "#/components/schemas/SHA256"}
              status: {type: string, enum: [uploaded, not-uploaded]}
              url: {type: string, nullable: true, description: It accepts only content with the hash `id`}
    FileMetadata:
      type: object
      required: [name, size, type, upload_date, version_id]
      properties:
        name: {type: string}
        size: {$ref: "#/components/schemas/Size"}
        type: {type: string, description: The media type}
        upload_date: {type: string, format: date-time}
        version_id: {type: string, nullable: true, description: Null for a folder}
        compression: {$ref: "#/components/schemas/Compression"}
        damaged: {$ref: "#/components/schemas/Damaged"}
        scan: {$ref: "#/components/schemas/Scan"}
        fingerprint: {type: string, description: "The file's SHA-256, unless a declared one proved false"}
        fingerprint_status: {$ref: "#/components/schemas/FingerprintStatus"}
        sha256: {type: string, description: The SHA-256 that the server computed}
    Role:
      type: string
      enum: [uploader, viewer, editor, manager]
      description: An uploader can add files to a folder, but can't see its contents
    Grant:
      type: object
      required: [username, display_name, role, granted_by, granted_at, expires_at, through]
      properties:
        username: {type: string}
        display_name: {type: string, nullable: true, description: Null in /v1/shares/by-me}
        role: {$ref: "#/components/schemas/Role"}
        granted_by: {type: string}
        granted_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        through: {$ref: "#/components/schemas/File"}
    LinkURL:
      type: object
      required: [id, url, path]
      properties:
        id: {type: string}
        url: {type: string}
        path: {type: string}
        site: {type: string, description: "The public URL, if one is set"}
    LinkSettings:
      type: object
      required: [id, label, created_by, created_at, expires_at, password, role, downloads, max_downloads, public_cache_seconds]
      properties:
        id: {type: string}
        label: {type: string, description: Visitors see it only as the heading of a file request. A link that becomes one loses its old label}
        created_by: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time, nullable: true}
        password: {type: boolean, description: Whether the link requires a password}
        role: {type: string, enum: [uploader, viewer, editor]}
        downloads:
          type: integer
          description: The number of downloads. They are counted only if max_downloads is set
        max_downloads: {type: integer, nullable: true}
        public_cache_seconds: {$ref: "#/components/schemas/PublicCacheSeconds"}
    PublicCacheSeconds:
      type: integer
      minimum: 1
      nullable: true
      description: >
        How long browsers and proxies may keep the link's files, even after a revocation, but never beyond its expiry.
        At most the server's `--max-public-cache`. It needs the role `viewer` without a password or download limit,
        and is cleared when that changes.
    Link:
      allOf:
        - {$ref: "#/components/schemas/LinkSettings"}
        - type: object
          required: [status, detail]
          properties:
            status:
              type: string
              enum: [active, expired, used-up, deleted, creator-removed, creator-disabled, creator-lost-role, blocked]
              description: >-
                A link works only while its creator is a manager of the item. When a removed user's drive is
                transferred, its links pass to the new owner
            detail: {type: string, nullable: true, description: Why the link isn't active}
    Capacity:
      description: The space for files, after compression and before replication
      type: object
      nullable: true
      required: [used, free, growth_per_day, days_left]
      properties:
        used: {$ref: "#/components/schemas/Size"}
        free: {$ref: "#/components/schemas/Size"}
        growth_per_day: {type: integer, nullable: true, description: "In bytes, over the last week"}
        days_left: {type: integer, nullable: true, description: Null beyond ten years}
    UsageDay:
      description: >-
        The storage at the end of a day in UTC, and the traffic during it. Traffic and active users are null in the report
        of a drive that isn't the caller's own
      type: object
      required: [date, file_bytes, version_bytes, trash_bytes, bucket_bytes, uploaded_bytes, downloaded_bytes, active_users]
      properties:
        date: {type: string, format: date}
        file_bytes: {$ref: "#/components/schemas/Size"}
        version_bytes: {$ref: "#/components/schemas/Size"}
        trash_bytes: {$ref: "#/components/schemas/Size"}
        bucket_bytes: {$ref: "#/components/schemas/Size"}
        uploaded_bytes: {type: integer, minimum: 0, nullable: true}
        downloaded_bytes: {type: integer, minimum: 0, nullable: true}
        active_users: {type: integer, minimum: 0, nullable: true}
    Scan:
      type: object
      description: What virus scanning knows about a file's content
      required: [verdict, readable, signature, reason]
      properties:
        verdict: {type: string, enum: [pending, clean, infected, not_scanned, released]}
        readable: {type: boolean, description: "Whether it can be downloaded, previewed or copied"}
        signature: {type: string, nullable: true, description: What the scanner has found}
        reason: {type: string, nullable: true, description: "For not_scanned: too_large, encrypted, malformed_archive, scanner_failed or alerts_off"}
    LinkPage:
      type: object
      required: [links, next_cursor]
      properties:
        next_cursor: {type: string, nullable: true}
        links:
          type: array
          items:
            allOf:
              - {$ref: "#/components/schemas/Link"}
              - type: object
                required: [drive, item]
                properties:
                  drive: {type: string}
                  item:
                    type: string
                    nullable: true
                    description: The item's name for administrators. For its creator the path, while they can see it
    LinkRole:
      type: string
      nullable: true
      enum: [uploader, viewer, editor]
      description: Defaults to viewer. An uploader link is a file request, which accepts files and shows none
    Scope:
      type: object
      nullable: true
      description: Limits what a session can do. A scoped session can't use accounts, teams or jobs
      properties:
        role: {type: string, nullable: true, enum: [uploader, viewer, editor, manager, null]}
        folder: {type: string, nullable: true, description: "The ID of the only folder that the session can access, or null for all"}
    Branding:
      type: object
      description: What is empty or missing stays Holdfast's own
      properties:
        name: {type: string, nullable: true}
        color: {type: string, nullable: true, description: "As #rrggbb. Pages darken it until white text is legible on it"}
        logo: {type: string, nullable: true, description: "A PNG image of up to 96 KiB, in Base64"}
    ConfigSection:
      type: object
      required: [name, title, help, operator_only, test_help, test_input, changed_at, fields]
      properties:
        name: {type: string}
        title: {type: string}
        help: {type: string}
        operator_only: {type: boolean, description: Whether only holdfast config can change it}
        test_help: {type: string, nullable: true, description: "What its test does, if it has one"}
        test_input: {type: string, nullable: true, description: The label of the text that its test takes}
        changed_at: {type: string, format: date-time, nullable: true}
        fields:
          type: array
          items:
            type: object
            required: [name, kind, label, help, value, default_value, is_set, erases_secret, choices, min, max]
            properties:
              name: {type: string}
              kind: {type: string, enum: [text, url, flag, number, days, choice, lines, secret]}
              label: {type: string}
              help: {type: string}
              value: {type: string, description: "A flag is on or off, lines are separated by line feeds, and a secret is empty"}
              default_value: {type: string}
              is_set: {type: boolean}
              erases_secret: {type: boolean, description: "Whether a change erases the secret, unless the request sets it too"}
              choices: {type: array, items: {type: string}}
              min: {type: integer, nullable: true}
              max: {type: integer, nullable: true}
    Policy:
      type: object
      properties:
        directory: {type: boolean, description: Whether users may search for other users and teams}
        require_two_factor: {type: boolean}
    Team:
      type: object
      required: [name, display_name, created_at, members]
      properties:
        name: {type: string}
        display_name: {type: string, description: "The name, if none is set"}
        created_at: {type: string, format: date-time}
        members:
          type: array
          maxItems: 1000
          items:
            type: object
            required: [username, display_name, role]
            properties:
              username: {type: string}
              display_name: {type: string, description: May be empty}
              role: {$ref: "#/components/schemas/Role"}
    Upload:
      type: object
      required:
        [id, username, file_id, name, parent_id, size, chunk_size, chunk_count, received, status, created_at, modified_at]
      properties:
        id: {type: string}
        username: {type: string, description: The user who is uploading}
        file_id: {type: string, description: The ID that the file will have}
        name: {type: string}
        parent_id: {type: string}
        size: {$ref: "#/components/schemas/Size"}
        chunk_size: {$ref: "#/components/schemas/Size"}
        chunk_count: {type: integer}
        received: {type: integer, description: The number of parts received}
        status: {type: string, enum: [uploading, uploaded]}
        created_at: {type: string, format: date-time}
        modified_at: {type: string, format: date-time, nullable: true, description: The modification time on the client}
    Job:
      type: object
      required:
        [id, status, kind, undo_to, name, selected, source_id, parent_id, file_id, detail, items, total_items, bytes,
         total_bytes, created_at, updated_at]
      properties:
        id: {type: string}
        status: {type: string, enum: [running, finished, failed, canceled]}
        kind: {type: string, enum: [copy, move, rewind]}
        undo_to: {type: string, format: date-time, nullable: true, description: Rewind to this time to undo a rewind}
        name: {type: string, description: The name of the result}
        selected:
          type: integer
          nullable: true
          description: The number of items in a selection. `name` and `source_id` are the first one's, and `file_id` is the folder
        source_id: {type: string}
        parent_id: {type: string, description: The destination folder}
        file_id: {type: string, nullable: true, description: The ID of the result}
        detail: {type: string, nullable: true, description: "Why the job failed, and where it stopped"}
        items: {$ref: "#/components/schemas/Size"}
        total_items: {$ref: "#/components/schemas/Size"}
        bytes: {$ref: "#/components/schemas/Size"}
        total_bytes: {$ref: "#/components/schemas/Size"}
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
    UploadFolder:
      type: object
      description: What an uploader can see of a folder
      required: [id, kind, name, path, parent_id, role]
      properties:
        id: {type: string}
        kind: {type: string, enum: [file, folder]}
        name: {type: string}
        path: {type: string}
        parent_id: {type: string, nullable: true}
        role: {type: string, enum: [uploader]}
    Invitation:
      type: object
      nullable: true
      required: [token, path, lifetime_seconds, mailed_to]
      properties:
        token: {type: string}
        path: {type: string, description: The path at which the web app accepts the invitation}
        lifetime_seconds: {type: integer}
        mailed_to: {type: string, nullable: true, description: The address to which the invitation is also sent}
    MailPreferences:
      type: object
      required: [available, shares, files, sign_ins, health]
      properties:
        available: {type: boolean, description: Whether the server is set up to send email}
        shares: {type: boolean, description: Unread shares and team drives}
        files: {type: boolean, description: Unread files from file requests}
        sign_ins: {type: boolean}
        health: {type: boolean, description: Failing health checks. Only administrators get them}
    User:
      type: object
      required: [username, display_name, email, email_confirmed, administrator, disabled, may_create_buckets, created_at,
                 sso, may_have_password, suspended]
      properties:
        username: {type: string}
        display_name: {type: string}
        email: {type: string}
        email_confirmed: {type: boolean, description: Whether the address signs the user in}
        administrator: {type: boolean}
        disabled: {type: boolean}
        may_create_buckets: {type: boolean, description: Administrators can always create buckets}
        sso: {type: boolean, description: Whether an identity of single sign-on is linked}
        may_have_password: {type: boolean, description: "False with a linked identity, except for a local administrator"}
        suspended: {type: boolean, description: Whether the user must sign in at the provider before their credentials work again}
        created_at: {type: string, format: date-time}
    Node:
      type: object
      required: [id, zone, address, roles, draining, reachable, stale_seconds, disk, disk_trouble, disks]
      properties:
        id: {type: integer}
        zone: {type: string}
        address: {type: string, description: The address at which other nodes reach it}
        roles: {type: array, items: {type: string, enum: [edge, meta, store]}}
        draining: {type: boolean, description: Whether its data is being moved to other nodes}
        reachable: {type: boolean}
        stale_seconds: {type: integer, nullable: true, description: The age of `disk` if the node didn't answer}
        disk:
          description: "`free` is what files may use, which excludes the reserve"
          type: object
          nullable: true
          required: [size, free, chunk_bytes, chunks]
          properties:
            size: {$ref: "#/components/schemas/Size"}
            free: {$ref: "#/components/schemas/Size"}
            chunk_bytes: {$ref: "#/components/schemas/Size"}
            chunks: {$ref: "#/components/schemas/Size"}
        disk_trouble: {type: boolean, description: Whether it counts as lost because of an offline or hung disk}
        disks:
          type: array
          items:
            type: object
            required: [path, state, size, free]
            properties:
              path: {type: string}
              state: {type: string, enum: [online, draining, opening, offline]}
              size: {$ref: "#/components/schemas/Size"}
              free: {$ref: "#/components/schemas/Size"}
    Cache:
      type: object
      description: The numbers count from the start of the node's process, and are a few seconds old
      required: [id, zone, role, up, site, hit_ratio, memory_bytes, disk_bytes, origin_bytes, disk_used, disk_size]
      properties:
        id: {type: integer}
        zone: {type: string}
        role: {type: string, enum: [edge, cache]}
        up: {type: boolean}
        site:
          type: object
          nullable: true
          description: The settings of a cache node
          required: [url, networks, max_staleness_seconds, forwarding]
          properties:
            url: {type: string}
            networks: {type: array, items: {type: string}}
            max_staleness_seconds: {type: integer}
            forwarding: {type: boolean}
        hit_ratio: {type: number, minimum: 0, maximum: 1, nullable: true, description: Null before the first read}
        memory_bytes: {type: integer, description: The bytes served from memory}
        disk_bytes: {type: integer, description: The bytes served from the disk tier}
        origin_bytes: {type: integer, description: The bytes fetched from the cluster}
        disk_used: {type: integer}
        disk_size: {type: integer, description: "The limit of the disk tier in bytes, or 0 if there is none"}
    Repairs:
      type: object
      required:
        - missing_copies
        - missing_bytes
        - chunks_with_one_copy
        - chunks_without_copy
        - uncounted_groups
      properties:
        missing_copies: {$ref: "#/components/schemas/Size"}
        missing_bytes: {$ref: "#/components/schemas/Size"}
        chunks_with_one_copy: {$ref: "#/components/schemas/Size"}
        chunks_without_copy: {$ref: "#/components/schemas/Size"}
        uncounted_groups: {type: integer, description: The number of metadata groups whose count is incomplete}
    Drive:
      type: object
      required:
        [name, id, role, quota_bytes, file_bytes, version_bytes, trash_bytes, upload_bytes, bucket_bytes, files,
         folders, change, owner, member_links]
      properties:
        owner: {type: string}
        member_links: {type: boolean, description: Whether the editors of the owning team may create links}
        name: {type: string}
        id: {type: string, description: The ID of the drive's root folder}
        role: {$ref: "#/components/schemas/Role"}
        quota_bytes: {type: integer, nullable: true, description: "Covers files, unfinished uploads and buckets"}
        file_bytes: {$ref: "#/components/schemas/Size"}
        version_bytes: {type: integer, minimum: 0, description: "Old versions, without blocks that a newer one shares"}
        trash_bytes: {$ref: "#/components/schemas/Size"}
        upload_bytes: {$ref: "#/components/schemas/Size"}
        bucket_bytes: {$ref: "#/components/schemas/Size"}
        files: {$ref: "#/components/schemas/Size"}
        folders: {$ref: "#/components/schemas/Size"}
        change: {type: string}
    Children:
      type: object
      required: [files, next_cursor, change]
      properties:
        files: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        next_cursor: {type: string, nullable: true}
        change: {type: string, description: The change number of the listed folder}
    File:
      required: [id, kind, name, path, parent_id, size, owner, uploaded_by, status, created_at, updated_at, change]
      allOf: [{$ref: "#/components/schemas/Entry"}]
    Photo:
      type: object
      description: All but `taken_at` are absent until the file is decoded
      properties:
        taken_at: {type: string, description: The time on the camera's clock. Format it as UTC}
        width: {type: integer, description: Upright and scaled down to at most 2048}
        height: {type: integer}
        color: {type: string, description: The average color in the hexadecimal notation of CSS}
        duration_ms: {type: integer}
        camera: {type: string}
        has_location: {type: boolean, description: Present if it contains the location where it was taken}
        companions: {type: array, items: {$ref: "#/components/schemas/File"}, description: The video or raw file of the same photo}
    ContentStatus:
      type: object
      description: What was left out of the files that the user can read. Only in a search for words with `content=true`
      required: [searched, unindexed, truncated, limited]
      properties:
        searched: {type: boolean, description: False if search in contents is turned off or awaits an upgrade}
        unindexed: {type: integer, description: The number of files that are not indexed yet}
        truncated: {type: integer, description: The number of files that were searched only in their first MiB of text}
        limited: {type: boolean, description: Whether the index did not fit in memory or a document could not be decoded}
    SnippetPart:
      type: object
      required: [text, match]
      properties:
        text: {type: string}
        match: {type: boolean}
    Entry:
      type: object
      description: A file or folder, with the requested members
      properties:
        id: {type: string}
        kind: {type: string, enum: [file, folder, link]}
        name: {type: string}
        snippet:
          type: array
          description: The text around the words, if a search found the file by its contents. Escape it for display
          items: {$ref: "#/components/schemas/SnippetPart"}
        path:
          type: string
          description: >-
            Begins with the drive's name, or with the ID of the topmost folder that the user can see
        parent_id: {type: string, nullable: true}
        size: {$ref: "#/components/schemas/Size"}
        mime_type: {type: string}
        content_hash: {type: string, nullable: true, description: "The SHA-256 of the concatenated SHA-256s of each 4 MiB block. If null, compute it from /v1/files/{id}/sums"}
        owner: {type: string}
        uploaded_by: {type: string, description: "Who saved the content, or last changed the folder. Renaming, moving and restoring a file keep it"}
        uploaded_at: {type: string, format: date-time, description: When the file's current version was stored}
        sent_by:
          type: string
          description: The unverified name that the sender gave, if the file arrived through a file request
        locked_by: {type: string, description: "The holder of a lock that covers the item, if any. Only in lists of children"}
        shared: {type: boolean, description: "Present if the item has grants of its own. Only in lists of children, for managers"}
        has_links: {type: boolean, description: "Present if the item has links. Only in lists of children, for managers"}
        status: {type: string, enum: [uploading, uploaded, deleted]}
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
        modified_at: {type: string, format: date-time, description: The modification time on the client}
        executable: {type: boolean}
        owner_only: {type: boolean, description: "On devices, the item's group and others have no access. It doesn't affect sharing. A folder has it only if it is true"}
        version_id: {type: string}
        change: {type: string, description: The number of the last change to the item or anything below it}
        role: {$ref: "#/components/schemas/Role"}
        files: {$ref: "#/components/schemas/Size"}
        folders: {$ref: "#/components/schemas/Size"}
        deleted_at: {type: string, format: date-time}
        deleted_by: {type: string}
        compression: {$ref: "#/components/schemas/Compression"}
        unchecked: {$ref: "#/components/schemas/Unchecked"}
        damaged: {$ref: "#/components/schemas/Damaged"}
        scan: {$ref: "#/components/schemas/Scan"}
        fingerprint: {type: string, description: "The file's SHA-256, unless a declared one proved false"}
        fingerprint_status: {$ref: "#/components/schemas/FingerprintStatus"}
        sha256: {type: string, description: The SHA-256 that the server computed}
        upload_id: {type: string, description: Present with `chunks`}
        chunk_size: {oneOf: [{type: integer, minimum: 0, nullable: true}, {type: string}], description: Null if the sizes differ or are unknown}
        chunks:
          type: array
          description: Present while the file is uploading. For their URLs, get the upload, or announce its parts again
          items: {$ref: "#/components/schemas/ChunkState"}
    ChunkState:
      type: object
      required: [index, id, size, status]
      properties:
        index: {type: integer, minimum: 0}
        id: {type: string, nullable: true, description: "The part's SHA-256, if it was declared or is stored"}
        size: {oneOf: [{type: integer, minimum: 0, nullable: true}, {type: string}], description: Null until an uneven part is stored}
        status: {type: string, enum: [uploaded, not-uploaded]}
