openapi: 3.0.3
info:
  title: Holdfast files API
  version: "1"
  description: >
    Users sign in and keep files in drives. Every edge answers every request.

    Clients send the token of a session as `Authorization: Bearer TOKEN`, as the password of basic
    authentication, or in the cookie that signing in without a `scope` sets. Requests that change something
    with a cookie need the header `X-Requested-With`. A user who may not see a file gets 404, as for one that isn't there.
    Errors are problem documents (RFC 9457). Numbers above 2^53 are strings.

    Sensitive operations answer 403 with the type `reauthentication-required` if the session's user gave the
    password more than ten minutes ago. Call `POST /v1/me/reauthenticate`, and repeat the request. Sessions with a
    `scope`, such as app passwords and those of sync clients, can't manage the account or the cluster.

    A request that creates a session, an access key, a grant or a link gets 400 if it has an unknown member.
servers:
  - url: http://127.0.0.1:9001
security:
  - session: []
paths:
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
                username: {type: string, maxLength: 40}
                password: {type: string, maxLength: 200}
                label: {type: string, maxLength: 256, nullable: true, description: What the user knows the device by}
                code:
                  type: string
                  maxLength: 64
                  nullable: true
                  description: >-
                    From the user's app, or a recovery code. Without one the answer is
                    401 with the type `code-needed`, if the user has a second factor
                scope: {$ref: "#/components/schemas/Scope"}
      responses:
        "201": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: The user's sessions
      responses:
        "200":
          description: All sessions that have not ended
          content:
            application/json:
              schema:
                type: object
                required: [sessions]
                properties:
                  sessions:
                    type: array
                    items:
                      type: object
                      required: [id, label, created_at, ends_at, last_used_at, scope, current]
                      properties:
                        id: {type: string}
                        label: {type: string}
                        created_at: {type: string, format: date-time}
                        ends_at: {type: string, format: date-time}
                        last_used_at: {type: string, format: date-time, description: To the hour}
                        scope: {$ref: "#/components/schemas/Scope"}
                        current: {type: boolean, description: Whether the request carries its token}
        default: {$ref: "#/components/responses/Problem"}
  /v1/sessions/{id}:
    delete:
      summary: End a session. `current` is the one of the request
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The session has ended. Every edge refuses its token within a second}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me:
    get:
      summary: Who is signed in, and their drive
      responses:
        "200":
          description: The user
          content:
            application/json:
              schema:
                allOf:
                  - $ref: "#/components/schemas/User"
                  - type: object
                    required: [drive]
                    properties:
                      drive:
                        nullable: true
                        description: Null for a session that can't see the drive
                        allOf:
                          - {$ref: "#/components/schemas/Drive"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Change how others see the user. Members that are missing stay
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                display_name: {type: string, maxLength: 256, nullable: true, description: '"" for the username alone'}
                email: {type: string, maxLength: 256, nullable: true}
      responses:
        "200":
          description: The user as they are now
          content:
            application/json:
              schema: {$ref: "#/components/schemas/User"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/reauthenticate:
    post:
      summary: Confirm the password, so that this session may use sensitive operations for ten minutes
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [password]
              properties:
                password: {type: string, maxLength: 200}
                code: {type: string, maxLength: 64, nullable: true, description: Needed with two-factor authentication}
      responses:
        "204": {description: The password is confirmed}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/password:
    put:
      summary: Choose another password. All sessions and access keys are revoked, and a new session begins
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
                  description: Needed if the user has a second factor
      responses:
        "201": {$ref: "#/components/responses/Session"}
        "204": {description: "The password is changed. The code is used up, so sign in with the next one"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/me/two-factor:
    get:
      summary: Whether the user needs a code to sign in
      responses:
        "200":
          description: Whether there is a second factor
          content:
            application/json:
              schema:
                type: object
                required: [enabled]
                properties:
                  enabled: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a secret for an app that shows codes (RFC 6238). It isn't in force yet. Sensitive
      responses:
        "201":
          description: The secret. Nothing keeps it until PUT sends it back
          content:
            application/json:
              schema:
                type: object
                required: [secret, url]
                properties:
                  secret: {type: string, description: In Base32}
                  url: {type: string, description: "What apps read from a QR code: otpauth://totp/…"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      summary: Ask for codes from now on. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [secret, code]
              properties:
                secret: {type: string, maxLength: 256, description: The one that POST has returned}
                code: {type: string, maxLength: 64, description: What the app shows for it now}
      responses:
        "200":
          description: Codes for the day when the app is lost. Each works once, and nobody can see them again
          content:
            application/json:
              schema:
                type: object
                required: [recovery_codes]
                properties:
                  recovery_codes: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Let the user sign in with the password alone. Sensitive
      responses:
        "204": {description: No code is needed any more}
        default: {$ref: "#/components/responses/Problem"}
  /v1/invitations:
    post:
      summary: Accept an invitation with a password, and sign in
      description: >
        A user with a second factor has the new password after a 401 with the type `code-needed`, too, and signs
        in with a code.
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
                token: {type: string, maxLength: 200}
                password: {type: string, minLength: 8, maxLength: 200}
                label: {type: string, maxLength: 256, nullable: true}
      responses:
        "201": {$ref: "#/components/responses/Session"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/access-keys:
    get:
      summary: The user's keys for S3
      responses:
        "200":
          description: All keys, without their secrets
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
                      required: [id, active]
                      properties:
                        id: {type: string}
                        active: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a key for S3. It opens the user's drive and buckets. Sensitive
      responses:
        "201":
          description: The key. Nobody can see the secret again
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
      summary: Delete a key for S3
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The key opens nothing any more}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users:
    post:
      summary: Create a user with a drive. Only for administrators. Sensitive
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username]
              properties:
                username: {type: string, maxLength: 40}
                password: {type: string, nullable: true, description: Without it the answer has an invitation}
                administrator: {type: boolean, nullable: true}
                may_create_buckets: {type: boolean, nullable: true}
                display_name: {type: string, maxLength: 256, nullable: true}
                email: {type: string, maxLength: 256, nullable: true}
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
      summary: Everybody. Only for administrators
      responses:
        "200":
          description: All users
          content:
            application/json:
              schema:
                type: object
                required: [users]
                properties:
                  users:
                    type: array
                    items: {$ref: "#/components/schemas/User"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    patch:
      summary: Change an account. Only for administrators. Sensitive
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
                email: {type: string, maxLength: 256, nullable: true}
                quota_bytes: {type: integer, minimum: 0, nullable: true, description: null for none}
      responses:
        "204": {description: The account is changed}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Remove a user for good. Only for administrators. Sensitive
      parameters:
        - name: heir
          in: query
          required: true
          schema: {type: string}
          description: 'Who gets the drive, or `nobody`: then it is deleted'
      responses:
        "204": {description: The user is gone. Their name is never given out again}
        default: {$ref: "#/components/responses/Problem"}
  /v1/users/{name}/invitation:
    post:
      summary: End a user's password, and invite them to choose another. Only for administrators. Sensitive
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "201":
          description: The invitation. Nobody can see it again
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Invitation"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams:
    get:
      summary: The teams of the user. Administrators see all teams
      responses:
        "200":
          description: The teams
          content:
            application/json:
              schema:
                type: object
                required: [teams]
                properties:
                  teams: {type: array, items: {$ref: "#/components/schemas/Team"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Create a team with a drive of its name. Only for administrators
      requestBody: {$ref: "#/components/requestBodies/NewDrive"}
      responses:
        "201": {$ref: "#/components/responses/Name"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    get:
      summary: A team and its members. Only for them and for administrators
      responses:
        "200":
          description: The team
          content:
            application/json: {schema: {$ref: "#/components/schemas/Team"}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Remove a team for good. Only for administrators. Sensitive
      parameters:
        - name: heir
          in: query
          required: true
          schema: {type: string}
          description: 'The user or team that gets the drives, or `nobody`: then they are deleted'
      responses:
        "204": {description: The team is gone. Its name is never given out again}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}/members/{username}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
      - {name: username, in: path, required: true, schema: {type: string}}
    put:
      summary: Give a user a role in a team. Only for managers of the team and administrators
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [role]
              properties:
                role: {$ref: "#/components/schemas/Role"}
      responses:
        "204": {description: The user has the role in all drives of the team}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Take a user out of a team. Users may leave by themselves
      responses:
        "204": {description: Every edge refuses the user within a second}
        default: {$ref: "#/components/responses/Problem"}
  /v1/teams/{name}/drives:
    post:
      summary: Give a team another drive. Only for administrators
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody: {$ref: "#/components/requestBodies/NewDrive"}
      responses:
        "201": {$ref: "#/components/responses/Name"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/cluster:
    get:
      summary: How the cluster is. Only for administrators
      responses:
        "200":
          description: Its nodes, what may fail, and which copies are missing. Numbers are null while they are not known
          content:
            application/json:
              schema:
                type: object
                required: [nodes, copies, tolerated_losses, repairs]
                properties:
                  nodes:
                    type: array
                    items: {$ref: "#/components/schemas/Node"}
                  copies: {type: integer, nullable: true, description: Of each piece of a file}
                  tolerated_losses:
                    type: integer
                    nullable: true
                    description: So many nodes may fail at any moment, and no file that was stored is lost
                  repairs: {$ref: "#/components/schemas/Repairs"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives:
    get:
      summary: The drives of the user and of their teams, and those that others share as a whole
      parameters:
        - name: owner
          in: query
          schema: {type: string}
          description: The name of a user or team, for administrators. They get the drives that it owns
      responses:
        "200":
          description: The drives
          content:
            application/json:
              schema:
                type: object
                required: [drives]
                properties:
                  drives:
                    type: array
                    items: {$ref: "#/components/schemas/Drive"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/drives/{name}:
    patch:
      summary: Set how much the files of a drive may take. Only for administrators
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
                quota_bytes: {type: integer, minimum: 0, nullable: true, description: "Null: no limit"}
      responses:
        "204": {description: It holds from now on. What is there stays}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files:
    get:
      summary: A file or folder, by its path
      parameters:
        - {name: path, in: query, required: true, schema: {type: string}, example: ada/photos/2026}
        - name: children
          in: query
          schema: {type: integer, minimum: 1, maximum: 10000}
          description: >-
            With this, the answer for a folder has the first page of what is in it, so that one request opens a folder
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: The file or folder as it is now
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
      summary: A file or folder, by its id
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      summary: Rename or move. A folder moves with everything below it, also to another drive
      description: >
        A file that is replaced keeps its id, versions, shares and links. The source goes to the trash if it has any of
        its own. In a move to another drive, files get new ids, their versions travel along, and links are revoked.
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
                parent_id: {type: string, nullable: true, description: The new folder}
                path: {type: string, nullable: true, description: The new path, in place of both}
                parents: {type: boolean, nullable: true, description: Make folders that are missing}
                replace: {type: boolean, nullable: true, description: A file that has the new path gets the content as a new version}
      responses:
        "200": {$ref: "#/components/responses/File"}
        "202": {$ref: "#/components/responses/Job"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Move to the trash. It can be restored for 30 days
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/batch:
    post:
      summary: Delete, move and restore many files in one request
      description: >
        Each change succeeds or fails by itself. If one of them makes no sense, the whole request is refused.
        Neighbouring changes with the same action run in no order; otherwise the order holds. All restores run with the
        first one, folders before what was in them.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [changes]
              properties:
                changes:
                  type: array
                  maxItems: 1000
                  items:
                    type: object
                    required: [action, id]
                    properties:
                      action:
                        type: string
                        enum: [delete, move, copy, restore, delete-for-good]
                        description: >
                          `delete` moves to the trash. `copy` is for files only. `restore` gives a file another name if
                          its own is taken
                      id: {type: string}
                      parent_id: {type: string, nullable: true, description: "For `move` and `copy`: a folder of the same drive"}
                      name: {type: string, nullable: true, description: "For `move` and `copy`: the name there, also if it stays"}
                      path: {type: string, nullable: true, description: "The new path, in place of both"}
                      replace: {type: boolean, nullable: true, description: A file that has the new path gets the content as a new version}
      responses:
        "200":
          description: What became of each change, in the order of the request
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      properties:
                        file: {$ref: "#/components/schemas/File"}
                        deleted_at: {type: string, format: date-time, description: Of what is in the trash now}
                        problem: {$ref: "#/components/schemas/Problem"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/children:
    get:
      summary: What is in a folder, in the order of names
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/fields"}
      responses:
        "200":
          description: One page
          content:
            application/json: {schema: {$ref: "#/components/schemas/Children"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/copy:
    post:
      summary: Copy a file, or a folder with everything in it, also to another drive
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {$ref: "#/components/parameters/prefer"}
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
        description: Of the file. A browser then keeps the picture for a year, since a version never changes
    get:
      summary: A small picture of a JPEG, PNG, WebP, GIF, HEIC or AVIF file, for listings
      responses:
        "200":
          description: At most 256 pixels long and 12 KB large, upright, without metadata
          content: {image/webp: {schema: {type: string, format: binary}}}
        "304": {description: The client has this picture already}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: The same without the bytes
      responses:
        "200": {description: There is a picture}
        "304": {description: The client has this picture already}
        default: {description: A problem, without its document}
  /v1/files/{id}/versions:
    get:
      summary: The versions of a file that others took the place of, the latest first
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200":
          description: The versions of the last 30 days
          content:
            application/json:
              schema:
                type: object
                required: [versions]
                properties:
                  versions:
                    type: array
                    items:
                      type: object
                      required: [version_id, size, uploaded_by, uploaded_at, replaced_at]
                      properties:
                        version_id: {type: string}
                        size: {$ref: "#/components/schemas/Size"}
                        uploaded_by: {type: string}
                        uploaded_at: {type: string, format: date-time}
                        replaced_at: {type: string, format: date-time}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Permanently delete all old versions of a file. Needs the manager role and a recent sign-in
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Only the current version is left}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/versions/{version}:
    delete:
      summary: Permanently delete an old version. Needs the manager role and a recent sign-in
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: The version is deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/versions/{version}/restore:
    post:
      summary: Make the bytes of a version the latest again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: string}}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/grants:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Who has a role on a file or folder, and through which folder. Only for managers
      responses:
        "200": {$ref: "#/components/responses/Grants"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Give a user or a team a role. It holds for everything below a folder
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [username, role]
              properties:
                username: {type: string, maxLength: 40, description: Of a user or a team}
                role: {$ref: "#/components/schemas/Role"}
      responses:
        "201": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/grants/{name}:
    delete:
      summary: Take a role away. Users may give up their own
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: name, in: path, required: true, schema: {type: string}}
      responses:
        "204": {description: Every edge refuses the user from now on}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/nested-links:
    get:
      summary: The links to an item and to everything below it, which a move to another drive revokes. For editors
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200":
          description: Their number. Managers also get the first 100, except those to items in the trash
          content:
            application/json:
              schema:
                type: object
                required: [count, links]
                properties:
                  count: {type: integer}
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
  /v1/files/{id}/links:
    parameters:
      - {$ref: "#/components/parameters/id"}
    get:
      summary: The links to a file or folder. Only for managers
      responses:
        "200":
          description: The links, without their secrets
          content:
            application/json:
              schema:
                type: object
                required: [links]
                properties:
                  links:
                    type: array
                    items: {$ref: "#/components/schemas/Link"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Make a link that opens a file or folder without an account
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
                  description: After so many downloads the link gives no bytes
      responses:
        "201":
          description: The link. Nobody can see its address again
          content:
            application/json:
              schema:
                type: object
                required: [id, url, path]
                properties:
                  id: {type: string}
                  url: {type: string}
                  path: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/files/{id}/links/{link}:
    parameters:
      - {$ref: "#/components/parameters/id"}
      - {name: link, in: path, required: true, schema: {type: string}}
    patch:
      summary: Change a link. Its address stays the same
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: What is left out stays as it is. Null takes a limit or the password away
              properties:
                label: {type: string, maxLength: 256, nullable: true}
                lifetime_seconds:
                  type: integer
                  minimum: 1
                  maximum: 315360000
                  nullable: true
                  description: From now on
                password: {type: string, maxLength: 1024, nullable: true}
                role: {$ref: "#/components/schemas/LinkRole"}
                max_downloads: {type: integer, minimum: 1, maximum: 1000, nullable: true}
      responses:
        "200":
          description: The link as it is now
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Link"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: End a link
      responses:
        "204": {description: The link opens nothing any more}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/with-me:
    get:
      summary: What others share with the user
      responses:
        "200":
          description: The files and folders
          content:
            application/json:
              schema:
                type: object
                required: [shares]
                properties:
                  shares:
                    type: array
                    items:
                      type: object
                      required: [file, shared_by, team, shared_at, hidden]
                      properties:
                        file:
                          anyOf:
                            - {$ref: "#/components/schemas/File"}
                            - {$ref: "#/components/schemas/UploadFolder"}
                        shared_by: {type: string}
                        team:
                          type: string
                          nullable: true
                          description: 'The team that it is shared with; null: the user'
                        shared_at: {type: string, format: date-time}
                        hidden: {type: boolean}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/with-me/{id}:
    patch:
      summary: Hide what is shared from the list, or show it again
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [hidden]
              properties:
                hidden: {type: boolean}
      responses:
        "204": {description: The list is changed. The role stays}
        default: {$ref: "#/components/responses/Problem"}
  /v1/shares/by-me:
    get:
      summary: What the user shares from their drive
      responses:
        "200":
          description: Who has a role on which file, and the links. What was deleted is left out
          content:
            application/json:
              schema:
                type: object
                required: [grants, links]
                properties:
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
  /v1/recent:
    get:
      summary: The files of a drive that were stored last, the latest first. Only for managers of the drive
      parameters:
        - {name: drive, in: query, schema: {type: string}, description: By default the user's own}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 50}}
      responses:
        "200":
          description: The files that are still there
          content:
            application/json:
              schema:
                type: object
                required: [files]
                properties:
                  files: {type: array, items: {$ref: "#/components/schemas/File"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/search:
    get:
      summary: Files and folders whose names contain a text. Letters match whatever their case
      parameters:
        - {name: q, in: query, required: true, schema: {type: string, minLength: 1, maxLength: 255}}
        - name: folder
          in: query
          schema: {type: string}
          description: The id of a folder; by default the user's drive
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200": {$ref: "#/components/responses/Files"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/folders:
    post:
      summary: Make a folder
      requestBody: {$ref: "#/components/requestBodies/Target"}
      responses:
        "201": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/content/{path}:
    parameters:
      - name: path
        in: path
        required: true
        schema: {type: string}
        description: 'The path of the file, with its slashes: ada/photos/a.jpg. Or its id'
        example: "ada:5"
    get:
      summary: The bytes of a file. Ranges and conditions work as in RFC 9110
      parameters:
        - {name: download, in: query, schema: {type: boolean}, description: Have browsers save the file}
        - {name: version_id, in: query, schema: {type: string}, description: A version; by default the latest}
      responses:
        "200":
          description: The whole file
          content: {"*/*": {schema: {type: string, format: binary}}}
        "206":
          description: The ranges
          content: {"*/*": {schema: {type: string, format: binary}}}
        "304": {description: The client has the latest version}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: The same without the bytes
      responses:
        "200": {description: The file is there}
        "304": {description: The client has the latest version}
        default: {description: A problem, without its document}
    put:
      summary: Store a file. What it had before is kept as a version
      parameters:
        - {name: parents, in: query, schema: {type: boolean}, description: Make folders that are missing}
        - name: modified_at
          in: query
          schema: {type: string, format: date-time}
          description: When the file was modified on its device
        - {name: executable, in: query, schema: {type: boolean}}
        - {$ref: "#/components/parameters/ifMatch"}
        - name: If-None-Match
          in: header
          schema: {type: string, enum: ['*']}
          description: Only if there is no such file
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
        description: 'The path of a folder, with its slashes: ada/photos. Or its id'
        example: ada
    get:
      summary: A folder with everything in it, as one file
      description: >
        A zip archive has a length and an entity tag. A client can go on with it by a range, at any edge, as long as
        the folder has not changed. A tar archive has none of this, and can have any number of files.
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [zip, tar], default: zip}}
        - name: hashes
          in: query
          schema: {type: boolean, default: false}
          description: Whether a tar archive has the `content_hash` of each file, as a record HOLDFAST.content_hash
        - name: If-Range
          in: header
          schema: {type: string}
          description: The entity tag of the archive that the client has a part of
      responses:
        "200":
          description: The whole archive
          headers:
            ETag: {schema: {type: string}, description: Only of zip archives}
          content:
            application/zip: {schema: {type: string, format: binary}}
            application/x-tar: {schema: {type: string, format: binary}}
        "206":
          description: One range of a zip archive
          content:
            application/zip: {schema: {type: string, format: binary}}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: The same without the bytes
      parameters:
        - {name: format, in: query, schema: {type: string, enum: [zip, tar], default: zip}}
      responses:
        "200": {description: The folder is there}
        default: {description: A problem, without its document}
    put:
      summary: Store everything that is in a tar archive below a folder
      description: What can't be stored is reported, such as sparse files and hard links. Everything else is stored.
      requestBody:
        required: true
        content:
          "application/octet-stream": {schema: {type: string, format: binary}}
      responses:
        "200":
          description: What was stored
          content:
            application/json:
              schema:
                type: object
                required: [files, folders, bytes, failed, failures]
                properties:
                  files: {type: integer}
                  folders: {type: integer}
                  bytes: {$ref: "#/components/schemas/Size"}
                  failed: {type: integer}
                  failures:
                    type: array
                    description: The first 1,000
                    items:
                      type: object
                      required: [path, detail]
                      properties:
                        path: {type: string, nullable: true, description: "In the archive; null: the rest of it"}
                        detail: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads:
    get:
      summary: The unfinished uploads of the user
      parameters:
        - name: drive
          in: query
          schema: {type: string}
          description: Lists everybody's uploads to this drive instead. Only for its managers, who may cancel them
      responses:
        "200":
          description: The uploads, without their chunks
          content:
            application/json:
              schema:
                type: object
                required: [uploads]
                properties:
                  uploads: {type: array, items: {$ref: "#/components/schemas/Upload"}}
        default: {$ref: "#/components/responses/Problem"}
    post:
      summary: Announce a file that will come in chunks
      description: >
        The chunks may come to any edges, in any order and at the same time. With the last one the file appears.
        A client that gives the hashes of the chunks finds the upload again that it began before. Conditions hold
        for the moment when the file appears.
      parameters:
        - {$ref: "#/components/parameters/ifMatch"}
        - name: If-None-Match
          in: header
          schema: {type: string, enum: ['*']}
          description: Only if there is no such file
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [size]
              properties:
                path: {type: string, nullable: true, description: Where the file goes, example: ada/film.mp4}
                parent_id: {type: string, nullable: true, description: "The folder, in place of path"}
                name: {type: string, nullable: true, description: The name in that folder}
                file_id:
                  type: string
                  nullable: true
                  description: A file that gets another version, in place of path
                size: {type: integer, minimum: 0, maximum: 43980465111040, example: 5000000}
                chunk_size:
                  type: integer
                  minimum: 4194304
                  multipleOf: 4194304
                  nullable: true
                  description: By default 4 MiB, and more for files that would have more than 10,000 chunks
                chunks:
                  type: array
                  nullable: true
                  maxItems: 10000
                  description: The SHA-256 of each chunk, in hexadecimal
                  items: {type: string, pattern: "^[0-9a-f]{64}$"}
                mime_type: {type: string, maxLength: 256, nullable: true}
                modified_at:
                  type: string
                  format: date-time
                  nullable: true
                  description: When the file was modified on its device
                executable: {type: boolean, nullable: true}
                parents: {type: boolean, nullable: true, description: Make folders that are missing}
                keep_both:
                  type: boolean
                  nullable: true
                  description: >-
                    If another file has the name, choose another one. That happens without this member, too, if the
                    other file came after this upload was announced
      responses:
        "201": {$ref: "#/components/responses/Upload"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    get:
      summary: An upload, with another URL for each chunk that is missing
      responses:
        "200": {$ref: "#/components/responses/Upload"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Cancel an upload
      responses:
        "204": {description: Its chunks are deleted}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}/chunks/{number}:
    put:
      summary: Store a chunk. Clients use the URL of the chunk, which is signed
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: number, in: path, required: true, schema: {type: integer, minimum: 1, maximum: 10000}}
        - name: sha256
          in: query
          schema: {type: string, pattern: '^[0-9a-f]{64}$'}
          description: Other bytes are refused
      requestBody:
        required: true
        content:
          "application/octet-stream": {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The chunk is stored
          headers:
            ETag: {schema: {type: string}}
          content:
            application/json:
              schema:
                type: object
                required: [status, file]
                properties:
                  status: {type: string, enum: [uploaded]}
                  file:
                    nullable: true
                    description: With the last chunk
                    allOf:
                      - {$ref: "#/components/schemas/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/uploads/{id}/complete:
    post:
      summary: Make a file of an upload whose chunks have all come
      description: >
        Only needed if the last chunk was answered with a problem: the folder was deleted (`folder-gone`), or the
        name was taken.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                path: {type: string, nullable: true, description: "Another path, in the same drive"}
                parent_id: {type: string, nullable: true, description: "Another folder, in place of path"}
                name: {type: string, nullable: true, description: Another name in that folder}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs:
    get:
      summary: The user's copies and moves that go on after their request was answered, and those that have ended
      responses:
        "200":
          description: The jobs
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs/{id}:
    get:
      summary: How far a job has come
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        "200":
          description: The job
          content:
            application/json: {schema: {$ref: "#/components/schemas/Job"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/audit:
    get:
      summary: What users did in a drive within the last 90 days, the latest first. Only for managers of the drive
      description: >
        With `about=account`, the answer has only what was done to the account of that name, and its sign-ins.
        Administrators may ask for this about everybody. A page may then have fewer entries than `limit`, or none: go on
        as long as there is a `next_cursor`.
      parameters:
        - {name: about, in: query, schema: {type: string, enum: [account]}}
        - {name: drive, in: query, schema: {type: string}, description: By default the user's own}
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
                      required: [time, action, username, name, changes, file_id, count, address, session]
                      properties:
                        time: {type: string, format: date-time}
                        action:
                          type: string
                          enum:
                            [read, created, changed, moved, deleted, deletedForGood, shared, unshared, linkCreated,
                             linkDeleted, linkChanged, signedIn, passwordChanged, userChanged, userRemoved,
                             secondFactorChanged, passwordReset, accessKeyCreated, accessKeyDeleted, memberAdded,
                             memberRemoved, driveTransferred, versionsDeleted]
                        username: {type: string}
                        name: {type: string, description: Of the file or account, as it was then}
                        changes:
                          type: array
                          description: What an administrator has changed of the account
                          items:
                            type: string
                            enum: [created, promoted, demoted, disabled, enabled, profile, quota, buckets]
                        file_id: {type: string, nullable: true}
                        count: {type: integer, description: Reads of a file within an hour are counted together}
                        address: {type: string, description: Of the client}
                        session: {type: string, description: The label of the session or link}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash:
    get:
      summary: What was deleted in a drive, the latest first
      parameters:
        - {name: drive, in: query, schema: {type: string}, description: By default the user's own}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/cursor"}
      responses:
        "200": {$ref: "#/components/responses/Files"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete everything in the trash for good. Only for managers of the drive
      parameters:
        - {name: drive, in: query, schema: {type: string}, description: By default the user's own}
      responses:
        "204": {description: Nobody can bring it back}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/mass-deletions:
    get:
      summary: What may have been deleted by mistake
      description: >
        More than 1,000 items, or more than half of a drive with at least 50, that were deleted within a minute. Of the
        last 7 days, in all drives of the user, the latest first in each.
      responses:
        "200":
          description: Restore what is between `since` and `until`
          content:
            application/json:
              schema:
                type: object
                required: [deletions]
                properties:
                  deletions:
                    type: array
                    items:
                      type: object
                      required: [drive, items, since, until, deleted_by]
                      properties:
                        drive: {type: string}
                        items: {$ref: "#/components/schemas/Size"}
                        since: {type: string, format: date-time}
                        until: {type: string, format: date-time}
                        deleted_by: {type: array, items: {type: string}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/restore:
    post:
      summary: Bring back everything that was deleted in a time, to where it was
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [drive, since, until]
              properties:
                drive: {type: string}
                since: {type: string, format: date-time}
                until: {type: string, format: date-time}
      responses:
        "200":
          description: How many entries of the trash came back. A file whose name is taken gets another
          content:
            application/json:
              schema:
                type: object
                required: [restored, failed]
                properties:
                  restored: {type: integer}
                  failed: {type: integer}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/{id}/restore:
    post:
      summary: Bring a file back to where it was, or to the nearest folder that is left
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, nullable: true, description: Another name, if the old one is taken}
      responses:
        "200": {$ref: "#/components/responses/File"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/trash/{id}:
    delete:
      summary: Delete for good. Only for managers of the drive
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "204": {description: Nobody can bring it back}
        default: {$ref: "#/components/responses/Problem"}
  /v1/changes:
    get:
      summary: What changed below a folder
      description: >
        Ask without `since` for a cursor first, and then list the folder. From then on, ask with the last
        cursor. A folder that is new to the client is reported without its contents: list it. `changed` has
        a file's current name and folder, also after a move. `left` says that it is nowhere below the folder any
        more. Apply entries in order; a file may be reported more than once, and before its folder. When
        `has_more` is false, the result is the tree at that moment: only then delete what has left, with
        everything that is still in it. After `reset`, list everything again.
      parameters:
        - name: folder
          in: query
          schema: {type: string}
          description: The id of a folder; by default the user's drive
        - {name: since, in: query, schema: {type: string}}
        - name: wait
          in: query
          schema: {type: integer, minimum: 0, maximum: 60, default: 0}
          description: Seconds to wait for a change
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
      responses:
        "200":
          description: The changes, and the next cursor
          content:
            application/json:
              schema:
                type: object
                required: [reset, changes, cursor, has_more, role]
                properties:
                  reset: {type: boolean}
                  role: {type: string, enum: [viewer, editor, manager], description: What the session may do there}
                  has_more: {type: boolean}
                  cursor: {type: string}
                  changes:
                    type: array
                    items:
                      type: object
                      required: [kind]
                      properties:
                        kind: {type: string, enum: [changed, left]}
                        file: {$ref: "#/components/schemas/File"}
                        id: {type: string}
                        parent_id: {type: string, description: A folder that the file has left}
        default: {$ref: "#/components/responses/Problem"}
  /v1/notifications:
    get:
      summary: In which drives and shared folders something has changed
      description: >
        As a WebSocket, each change is a text message with an entry of `folders`. A folder that the session sees no more
        has one, too, and `/v1/changes` answers 404 for it. So has one in which the session has another role now. As a
        plain request, the answer
        comes as soon as the state is another one than `since`. `/v1/changes` says what has changed in a folder.
      parameters:
        - {name: since, in: query, schema: {type: string}, description: "`state` of the answer before"}
        - name: wait
          in: query
          schema: {type: integer, minimum: 0, maximum: 60, default: 30}
          description: Seconds to wait for a change
      responses:
        "101": {description: The connection is a WebSocket (RFC 6455)}
        "200":
          description: All drives and shared folders, and the number of the last change in each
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
components:
  securitySchemes:
    session: {type: http, scheme: bearer}
  parameters:
    id: {name: id, in: path, required: true, schema: {type: string}, example: "ada:2"}
    cursor: {name: cursor, in: query, schema: {type: string}, description: next_cursor of the page before}
    fields:
      name: fields
      in: query
      schema: {type: string}
      example: id,name,size
      description: The members that each entry in a folder is to have. Without this it has all of them
    prefer:
      name: Prefer
      in: header
      schema: {type: string}
      description: >-
        `respond-async`: answer at once with a job (RFC 7240). Moves within a drive are done at once
        in any case
    ifMatch:
      name: If-Match
      in: header
      schema: {type: string}
      description: The entity tag that the client knows. Another one gives 412
  requestBodies:
    Target:
      required: true
      content:
        application/json:
          schema:
            type: object
            properties:
              path: {type: string, nullable: true, description: Where it goes}
              parent_id: {type: string, nullable: true, description: "The folder, in place of path"}
              name: {type: string, nullable: true, description: The name in that folder}
              parents: {type: boolean, nullable: true, description: Make folders that are missing}
              replace:
                type: boolean
                nullable: true
                description: For copies. A file that has the path gets the bytes as its next version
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
    Name:
      description: It is created
      content:
        application/json:
          schema:
            type: object
            required: [name]
            properties:
              name: {type: string}
    Job:
      description: The job that has begun. Ask for it until its status is another one than `running`
      headers:
        Location: {schema: {type: string}}
      content:
        application/json: {schema: {$ref: "#/components/schemas/Job"}}
    Upload:
      description: The upload, with a URL for each chunk that is missing
      content:
        application/json:
          schema:
            allOf:
              - $ref: "#/components/schemas/Upload"
              - type: object
                required: [chunks]
                properties:
                  chunks:
                    type: array
                    items:
                      type: object
                      required: [number, size, status, url, sha256]
                      properties:
                        number: {type: integer, minimum: 1, maximum: 10000}
                        size: {$ref: "#/components/schemas/Size"}
                        status: {type: string, enum: [uploaded, not-uploaded]}
                        url:
                          type: string
                          nullable: true
                          description: >-
                            PUT the bytes there within 7 days, without a session.
                            Every edge takes them: replace the host
                        sha256:
                          type: string
                          nullable: true
                          description: >-
                            Of a chunk that has come, in hexadecimal, until the upload is a file.
                            Compare it with your bytes before you continue an upload
    Session:
      description: Signed in. Nobody can see the token again
      content:
        application/json:
          schema:
            type: object
            required: [token, id, user]
            properties:
              token: {type: string}
              id: {type: string}
              user: {type: object}
    Grants:
      description: Who has which role
      content:
        application/json:
          schema:
            type: object
            required: [grants]
            properties:
              grants: {type: array, items: {$ref: "#/components/schemas/Grant"}}
    File:
      description: The file or folder as it is now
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
      description: What went wrong, and what to do
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    Problem:
      type: object
      required: [type, title, status, detail, request_id]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        field: {type: string, description: The field of the request that is wrong}
        request_id: {type: string}
    Size:
      oneOf:
        - {type: integer, minimum: 0}
        - {type: string}
    Role:
      type: string
      enum: [uploader, viewer, editor, manager]
      description: An uploader adds files to a folder and sees nothing of it
    Grant:
      type: object
      required: [username, role, granted_by, granted_at, through]
      properties:
        username: {type: string}
        display_name: {type: string, nullable: true, description: Null in the list of all one shares}
        role: {$ref: "#/components/schemas/Role"}
        granted_by: {type: string}
        granted_at: {type: string, format: date-time}
        through: {$ref: "#/components/schemas/File"}
    LinkSettings:
      type: object
      required: [id, label, created_by, created_at, ends_at, password, role, downloads, max_downloads]
      properties:
        id: {type: string}
        label: {type: string, description: Only managers see it}
        created_by: {type: string}
        created_at: {type: string, format: date-time}
        ends_at: {type: string, format: date-time, nullable: true}
        password: {type: boolean, description: Whether it needs one}
        role: {$ref: "#/components/schemas/LinkRole"}
        downloads:
          type: integer
          description: How many were counted. Only links with max_downloads count
        max_downloads: {type: integer, nullable: true}
    Link:
      allOf:
        - {$ref: "#/components/schemas/LinkSettings"}
        - type: object
          required: [status, detail]
          properties:
            status:
              type: string
              enum: [works, expired, used-up, deleted, maker-removed, maker-disabled, maker-lost-role]
              description: >-
                A link works only while its maker is a manager of what it opens. Links into the drive of a
                removed user go on as links of the heir
            detail: {type: string, nullable: true, description: Why the link doesn't work}
    LinkRole:
      type: string
      nullable: true
      enum: [uploader, viewer, editor]
      description: A viewer by default. The page of an uploader's link collects files, and shows none
    Scope:
      type: object
      nullable: true
      description: What the session may do at most. With a scope it can't use accounts, teams and jobs
      properties:
        role: {type: string, nullable: true, enum: [uploader, viewer, editor, manager]}
        folder: {type: string, nullable: true, description: "The id of the only folder that it opens; null: all"}
    Team:
      type: object
      required: [name, created_at, members]
      properties:
        name: {type: string}
        created_at: {type: string, format: date-time}
        members:
          type: array
          items:
            type: object
            required: [username, display_name, role]
            properties:
              username: {type: string}
              display_name: {type: string, description: What the user wants to be called. May be empty}
              role: {$ref: "#/components/schemas/Role"}
    Upload:
      type: object
      required: [id, file_id, name, parent_id, size, chunk_size, chunk_count, received, status, created_at]
      properties:
        id: {type: string}
        username: {type: string, description: Who is uploading}
        file_id: {type: string, description: Of the file that it will be}
        name: {type: string}
        parent_id: {type: string}
        size: {$ref: "#/components/schemas/Size"}
        chunk_size: {$ref: "#/components/schemas/Size"}
        chunk_count: {type: integer}
        received: {type: integer, description: How many chunks are there}
        status: {type: string, enum: [uploading, uploaded]}
        created_at: {type: string, format: date-time}
        modified_at: {type: string, format: date-time, nullable: true, description: On the client's device}
    Job:
      type: object
      required:
        [id, status, kind, name, source_id, parent_id, file_id, detail, items, total_items, bytes, total_bytes,
         created_at, updated_at]
      properties:
        id: {type: string}
        status: {type: string, enum: [running, finished, failed]}
        kind: {type: string, enum: [copy, move]}
        name: {type: string, description: Of the result}
        source_id: {type: string}
        parent_id: {type: string, description: The folder that the result is in}
        file_id: {type: string, nullable: true, description: The result}
        detail: {type: string, nullable: true, description: Why it failed}
        items: {$ref: "#/components/schemas/Size"}
        total_items: {$ref: "#/components/schemas/Size"}
        bytes: {$ref: "#/components/schemas/Size"}
        total_bytes: {$ref: "#/components/schemas/Size"}
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
    UploadFolder:
      type: object
      description: What an uploader knows of a folder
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
      required: [token, path, lifetime_seconds]
      properties:
        token: {type: string}
        path: {type: string, description: The address of the page that accepts it}
        lifetime_seconds: {type: integer}
    User:
      type: object
      required: [username, display_name, email, administrator, disabled, created_at]
      properties:
        username: {type: string}
        display_name: {type: string}
        email: {type: string}
        administrator: {type: boolean}
        disabled: {type: boolean}
        may_create_buckets: {type: boolean, description: Administrators always may}
        created_at: {type: string, format: date-time}
    Node:
      type: object
      required: [id, zone, address, roles, draining, reachable, disk]
      properties:
        id: {type: integer}
        zone: {type: string}
        address: {type: string, description: Where the other nodes reach it}
        roles: {type: array, items: {type: string, enum: [edge, meta, store]}}
        draining: {type: boolean, description: Its copies move to other nodes}
        reachable: {type: boolean}
        disk:
          type: object
          nullable: true
          required: [size, free, chunk_bytes, chunks]
          properties:
            size: {$ref: "#/components/schemas/Size"}
            free: {$ref: "#/components/schemas/Size"}
            chunk_bytes: {$ref: "#/components/schemas/Size"}
            chunks: {$ref: "#/components/schemas/Size"}
    Repairs:
      type: object
      required:
        - missing_copies
        - missing_bytes
        - chunks_with_one_copy
        - chunks_without_copy
        - chunks_unchecked
        - copies_made
        - missing_since
        - silent_groups
      properties:
        missing_copies: {$ref: "#/components/schemas/Size"}
        missing_bytes: {$ref: "#/components/schemas/Size"}
        chunks_with_one_copy: {$ref: "#/components/schemas/Size"}
        chunks_without_copy: {$ref: "#/components/schemas/Size"}
        chunks_unchecked: {$ref: "#/components/schemas/Size"}
        copies_made: {$ref: "#/components/schemas/Size"}
        missing_since: {type: string, format: date-time, nullable: true}
        silent_groups: {type: integer, description: Groups that could not say what is missing}
    Drive:
      type: object
      required: [name, id, role, quota_bytes, file_bytes, version_bytes, trash_bytes, files, folders]
      properties:
        name: {type: string}
        id: {type: string, description: Of the drive's own folder}
        role: {$ref: "#/components/schemas/Role"}
        quota_bytes: {type: integer, nullable: true, description: "For files, unfinished uploads and buckets"}
        file_bytes: {$ref: "#/components/schemas/Size"}
        version_bytes: {$ref: "#/components/schemas/Size"}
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
        change: {type: string, description: Of the folder that is listed}
    File:
      required: [id, kind, name, path, parent_id, size, owner, uploaded_by, status, created_at, updated_at, change]
      allOf: [{$ref: "#/components/schemas/Entry"}]
    Entry:
      type: object
      description: A file or folder, with the members that were asked for
      properties:
        id: {type: string}
        kind: {type: string, enum: [file, folder, link]}
        name: {type: string}
        path:
          type: string
          description: >-
            It begins with the name of the drive, or with the id of the topmost folder that the
            user may see
        parent_id: {type: string, nullable: true}
        size: {$ref: "#/components/schemas/Size"}
        mime_type: {type: string}
        content_hash: {type: string, nullable: true, description: The SHA-256 of the SHA-256s of each 4 MiB}
        owner: {type: string}
        uploaded_by: {type: string}
        status: {type: string, enum: [uploading, uploaded, deleted]}
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
        modified_at: {type: string, format: date-time, description: On the client's device}
        executable: {type: boolean}
        version_id: {type: string}
        change: {type: string, description: The number of the last change of the file or of anything below it}
        role: {$ref: "#/components/schemas/Role"}
        files: {$ref: "#/components/schemas/Size"}
        folders: {$ref: "#/components/schemas/Size"}
        deleted_at: {type: string, format: date-time}
        deleted_by: {type: string}
