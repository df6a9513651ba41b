openapi: 3.0.3
info:
  title: underlay's additions to the cluster REST API
  version: "1"
  description: |
    The routes that this API adds to those of IPFS Cluster v1.1.6. docs/concepts.md explains the words.

    A stream has one JSON object per line. An empty stream gets 204. If a stream fails midway, the
    trailers `X-Stream-Error`, `X-Stream-Status` and `X-Stream-Code` have the error; behind a proxy
    the response is aborted instead. Every other error has the form of `Error`.
    Reads show every change that was acknowledged before them on any peer. With
    `consistency=stale` they show the state of this peer, even without a leader.
servers:
  - url: http://127.0.0.1:9095
  - url: http://127.0.0.1:9094
paths:
  /add:
    post:
      operationId: add
      summary: Store and pin files and folders.
      description: >-
        IPFS Cluster's parameters work too. Those that contradict a profile are refused.
        docs/reference/cids.md explains the profiles.
      parameters:
        - { name: cid-profile, in: query, description: "The profile of IPIP-499 that decides the CIDs.", schema: { type: string, enum: [unixfs-v1-2025, unixfs-v0-2015, legacy-cid-v0] } }
        - { name: format, in: query, description: "`unixfs-profile` means `unixfs`, and needs `cid-profile`.", schema: { type: string, enum: [unixfs, unixfs-profile, car, car-changes] } }
      requestBody:
        required: true
        content:
          multipart/form-data: { schema: { type: object } }
      responses:
        "200":
          description: One line for each file and folder.
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: { type: string }
                  cid: { type: string, nullable: true }
                  size: { type: integer }
        "400": { $ref: "#/components/responses/Error" }
  /pins:
    get:
      operationId: status
      summary: >-
        List the status of pins on every peer, ordered by CID, or by the selected name or metadata.
      description: >-
        IPFS Cluster's parameters `filter`, `cids` and `local` work too. The last two refuse a
        selection by name or metadata, and pages.
      parameters:
        - { name: all-peers, in: query, description: "With `filter`, also include the peers that do not match.", schema: { type: boolean } }
        - $ref: "#/components/parameters/PinName"
        - $ref: "#/components/parameters/NamePrefix"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/After"
        - $ref: "#/components/parameters/Consistency"
      responses:
        "200":
          description: Pins.
          headers:
            X-Underlay-Next: { $ref: "#/components/headers/Next" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/PinStatus" } }
        "204": { description: No pin is selected. }
        "400": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
    post:
      operationId: bulk
      summary: >-
        Pin and unpin many CIDs, one a line. Each line succeeds or fails by itself, and is answered
        in order.
      parameters:
        - { name: all-owners, in: query, description: "An administrator's unpins remove the claims of all accounts.", schema: { type: boolean } }
      requestBody:
        required: true
        content:
          application/x-ndjson: { schema: { $ref: "#/components/schemas/Change" } }
      responses:
        "200":
          description: An answer for each line that is not empty.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Changed" } }
        "204": { description: The request has no lines. }
  /allocations:
    get:
      operationId: allocations
      summary: List pins with their options and holders.
      description: IPFS Cluster's parameter `filter` works too.
      parameters:
        - $ref: "#/components/parameters/PinName"
        - $ref: "#/components/parameters/NamePrefix"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/After"
        - $ref: "#/components/parameters/Consistency"
      responses:
        "200":
          description: Pins.
          headers:
            X-Underlay-Next: { $ref: "#/components/headers/Next" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Pin" } }
        "204": { description: No pin is selected. }
        "400": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /pins/{hash}/claims:
    parameters:
      - { name: hash, in: path, required: true, schema: { type: string } }
    get:
      operationId: claims
      summary: >-
        List the claims on a CID: all for administrators, their own for others.
      responses:
        "200":
          description: The claims.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Claim" } } }
        "404": { $ref: "#/components/responses/Error" }
  /pins/{hash}/claims/own:
    parameters:
      - { name: hash, in: path, required: true, schema: { type: string } }
    post:
      operationId: amend
      summary: >-
        Pin a CID with the parameters of `POST /pins/{hash}`. An existing claim of the caller keeps
        the options that are left out, except the mode.
      parameters:
        - name: reset
          in: query
          description: >-
            Options that go back to their defaults: `name`, `expiry`, `copies`, `peers` and
            `meta-KEY`, separated by commas.
          schema: { type: string }
      responses:
        "200":
          description: The pin.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Pin" } }
        "400": { $ref: "#/components/responses/Error" }
    delete:
      operationId: unpinOwn
      summary: >-
        Remove the caller's own claim on a CID, and never another one. It is safe to repeat, and
        returns 404 if there is no such claim.
      responses:
        "200":
          description: The pin as it was.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Pin" } }
        "404": { $ref: "#/components/responses/Error" }
  /pins/rebalance:
    post:
      operationId: rebalance
      summary: >-
        Transfer pins from the fullest peers to the emptiest now, without a limit on the rate. Each
        transfer is reported when it is done.
      parameters:
        - name: dry-run
          in: query
          description: Only list the transfers.
          schema: { type: boolean, default: false }
      responses:
        "200":
          description: The transfers.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Move" } }
        "204": { description: Nothing is to be moved. }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /replication:
    get:
      operationId: replication
      summary: Show the default number of copies, and the pace of transfers between peers.
      responses:
        "200":
          description: The number of copies and the pace.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Replication" } }
        "503": { $ref: "#/components/responses/Error" }
    post:
      operationId: changeReplication
      summary: Change the fields that the request sets. Existing content follows in the background.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Replication" } }
      responses:
        "200":
          description: All fields after the change. It is committed.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Replication" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /upgrade/finish:
    post:
      operationId: finishUpgrade
      summary: End the period in which a rollback works. It fails with 409 while a member is not upgraded.
      responses:
        "200":
          description: The upgrade is finished, now or earlier.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Upgrade" } }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /peers/{peer}/drain:
    parameters:
      - { name: peer, in: path, required: true, schema: { type: string }, description: A member's ID. }
    post:
      operationId: drain
      summary: Make a member give its pins to the others. The overview has the progress.
      responses:
        "204": { description: The drain has begun. }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
    delete:
      operationId: cancelDrain
      summary: Let a member hold pins again.
      responses:
        "204": { description: The member is not draining. }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /leader/{peer}:
    parameters:
      - { name: peer, in: path, required: true, schema: { type: string }, description: A voter's ID. }
    post:
      operationId: chooseLeader
      summary: Make a voter the leader. The lead does not move by itself until the next election.
      responses:
        "204": { description: The voter leads. }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /leader:
    delete:
      operationId: releaseLeader
      summary: Let the lead move by itself again.
      responses:
        "204": { description: The lead may move. }
        "503": { $ref: "#/components/responses/Error" }
  /events:
    get:
      operationId: events
      summary: Follow events in the cluster, as server-sent events, until the client disconnects.
      description: |
        The first event has the type `start`. All changes of the pinset follow, in the order of
        the log, with IDs that are the same on every peer. Changes of status and membership have no ID,
        and some may be missed. An event `error` with a `message` ends a stream that cannot go on. Lines
        that begin with a colon keep the connection open.
      parameters:
        - name: since
          in: query
          description: |
            Begin after this event (its ID) or this log entry (its index), which must exist already.
            Absent: begin now.
          schema: { type: string, pattern: "^[0-9]+(-[0-9]+)?$" }
        - name: Last-Event-ID
          in: header
          description: Like `since`. Browsers send it when they reconnect.
          schema: { type: string }
        - name: type
          in: query
          description: The types to send, separated by commas. The default is all.
          schema: { type: string }
      responses:
        "200":
          description: The data of each event is a JSON object.
          content:
            text/event-stream: { schema: { $ref: "#/components/schemas/Event" } }
        "400": { $ref: "#/components/responses/Error" }
        "410":
          description: |
            The peer no longer knows the next event: it keeps the latest million changes, and none from
            before it joined or received a snapshot. List the pins, then follow from now on.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Error" } }
        "503": { $ref: "#/components/responses/Error" }
  /deny:
    get:
      operationId: denied
      summary: List the cluster's rules for denied content, the oldest first. Reasons need the scope admin.
      responses:
        "200":
          description: All rules.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Rule" } } }
        "503": { $ref: "#/components/responses/Error" }
    post:
      operationId: deny
      summary: Deny content to the public. A rule for the same content replaces the old one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [rule]
              additionalProperties: false
              properties:
                rule: { type: string, description: "A CID, a path that begins with /ipfs/ or /ipns/, or // and the hash of one. Names in a path have no escapes." }
                status: { type: integer, enum: [0, 410, 451], description: "Status of refusals; 0 or absent: `gateway.denied_status`." }
                reason: { type: string, maxLength: 1024, description: "For the operators, not the public." }
      responses:
        "201":
          description: >-
            The rule as it is stored.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rule" } }
        "400": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "507": { $ref: "#/components/responses/Error" }
    delete:
      operationId: allow
      summary: Remove a rule.
      parameters:
        - name: rule
          in: query
          required: true
          description: The rule, in any of its forms.
          schema: { type: string }
      responses:
        "204": { description: The rule is gone. }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /deny/rule:
    get:
      operationId: denyRule
      summary: Convert a CID, path or address into a rule, without storing it. Needs the scope admin.
      parameters:
        - name: rule
          in: query
          required: true
          description: A rule in any of its forms, such as an address of a published name.
          schema: { type: string }
      responses:
        "200":
          description: The rule as it would be stored.
          content:
            application/json:
              schema: { type: object, required: [rule], properties: { rule: { type: string } } }
        "400": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /audit:
    get:
      operationId: audit
      summary: Show who has signed in or changed something, oldest first.
      parameters:
        - { name: since, in: query, description: 'ID of the last entry that the client has, or 0. Without it the latest entries are shown.', schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 1000 } }
        - { name: no-pins, in: query, description: 'Leave out the changes of pins, objects and files.', schema: { type: boolean } }
      responses:
        "400": { $ref: "#/components/responses/Error" }
        "200":
          description: One entry per line.
          content:
            application/x-ndjson: { schema: { type: object } }
        "503": { $ref: "#/components/responses/Error" }
  /psa/uploads:
    servers:
      - url: http://127.0.0.1:9095
    post:
      operationId: upload
      summary: Store one file as a request of the pinning service.
      description: >-
        Each parameter `meta-KEY` is an item of the request's metadata. docs/reference/uploads.md
        has the other statuses.
      parameters:
        - { name: name, in: query, description: "The name of the request; by default that of the file.", schema: { type: string, maxLength: 255 } }
      requestBody:
        required: true
        content:
          multipart/form-data: { schema: { type: object, properties: { file: { type: string, format: binary } } } }
      responses:
        "200":
          description: Enough peers hold the file.
          content:
            application/json:
              schema:
                type: object
                required: [requestid, status, created, pin, delegates]
                additionalProperties: false
                properties:
                  requestid: { type: string }
                  status: { type: string, enum: [pinned] }
                  created: { type: string, format: date-time }
                  delegates: { type: array, maxItems: 0, items: { type: string } }
                  pin:
                    type: object
                    required: [cid, name, meta]
                    additionalProperties: false
                    properties:
                      cid: { type: string }
                      name: { type: string }
                      meta: { type: object, description: "The given items, and `upload_size` and `upload_type`.", additionalProperties: { type: string } }
        "400": { $ref: "#/components/responses/PinningError" }
        "409": { $ref: "#/components/responses/PinningError" }
        "451": { $ref: "#/components/responses/PinningError" }
  /psa/uploads/links:
    servers:
      - url: http://127.0.0.1:9095
    post:
      operationId: createUploadLink
      summary: Make a link to the gateway with which anybody can upload one file.
      description: The link takes the body of /psa/uploads, and has its response.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                expires: { type: string, default: 10m, description: "The lifetime, at most 24h." }
                max_bytes: { type: integer, minimum: 1, default: 10000000 }
                types: { type: array, minItems: 1, items: { type: string }, description: "Media types, or families such as `image/*`; by default all." }
                meta: { type: object, additionalProperties: { type: string } }
      responses:
        "200":
          description: The link.
          content:
            application/json:
              schema:
                type: object
                required: [url, expires]
                additionalProperties: false
                properties:
                  url: { type: string }
                  expires: { type: string, format: date-time }
        "400": { $ref: "#/components/responses/PinningError" }
        "409": { $ref: "#/components/responses/PinningError" }
  /lists:
    get:
      operationId: listPublishedLists
      summary: List the caller's published lists of pins, or all for an administrator.
      responses:
        "200":
          description: The lists whose names are up, by label.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/PublishedList" } } }
  /lists/{name}:
    post:
      operationId: publishList
      summary: Publish a list of pins under a name, or bring it up to date.
      description: The cluster keeps the list current until the name is removed or gets another version.
      parameters:
        - { name: name, in: path, required: true, schema: { type: string } }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { type: string, description: Only pins whose name has this prefix. }
                label: { type: string, description: "Only this published name, or pins with the metadata `KEY=VALUE`." }
                account: { type: string, description: "The account of the pins; the caller's by default. Another one needs the scope `admin`." }
                force: { type: boolean, description: "Replaces other content or another selection, and brings back a name that is down." }
      responses:
        "200":
          description: Enough peers hold the version.
          content:
            application/json: { schema: { $ref: "#/components/schemas/PublishedList" } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /names:
    get:
      operationId: names
      summary: List the names under which people have published content.
      responses:
        "200":
          description: The names that the caller may see.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Name" } } }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: The label, a host name or the IPNS name.
        schema: { type: string }
    get:
      operationId: name
      summary: Show a published name with its versions.
      responses:
        "200": { $ref: "#/components/responses/Name" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
    post:
      operationId: changeName
      summary: Change a published name, in one step. `cid` creates it if there is none.
      parameters:
        - { name: force, in: query, schema: { type: boolean }, description: "Allow a version that ends a takedown, or has a warning of the kind `unprotected`." }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                cid: { type: string, description: Content to publish as the current version. }
                file: { type: string, description: "Name of a single file, for downloads." }
                over: { type: string, description: "The CID that the caller expects to be current, or `nothing` for no version. If it is not, the status is 409." }
                uploaded: { type: boolean, description: The caller has just uploaded the content. The name then replaces the caller's own pin of it if that expires within an hour. }
                preview: { type: boolean, description: Keep the version without making it current. }
                preview_spa: { type: boolean, description: Serve the preview as a single-page app. It sets `spa` when it becomes current. }
                return: { type: string, description: "An earlier version to go back to: its CID, or `previous`, which marks the current one as `undone` and skips such versions." }
                label: { type: string, description: The new label. The earlier one still leads here. }
                title: { type: string }
                account: { type: string, description: Hands the name over to the account with this name or ID. }
                share: { type: string, description: Makes the account with this name or ID an editor. }
                unshare: { type: string, description: Removes the editor with this name or ID. }
                hosts: { type: array, items: { type: string }, description: Replaces the host names. }
                keep: { type: integer, minimum: 0, maximum: 100, description: "Number of kept versions; 0: 10." }
                spa: { type: boolean, description: "A single-page app: index.html also serves the pages that have no file." }
                project: { type: string, description: "Identifies the project that built the content." }
                keep_for: { type: string, description: "Time for which versions are kept, such as 90d; 0: for ever." }
                copies:
                  description: "Its own number of copies, for all versions; with min and max 0: the cluster's."
                  allOf: [{ $ref: "#/components/schemas/CopyRange" }]
                gone: { type: boolean, description: "Take the name down on all gateways, or bring it back." }
                content: { type: boolean, description: "With `gone`: also deny the CIDs of all versions. Needs the scope admin." }
      responses:
        "200": { $ref: "#/components/responses/Name" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
        "507": { $ref: "#/components/responses/Error" }
    delete:
      operationId: removeName
      summary: Remove a published name with its versions.
      responses:
        "204": { description: The name is gone. }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}/blocks:
    get:
      operationId: nameBlocks
      summary: List the blocks of the current version, which an upload with `format=car-changes` can leave out.
      parameters:
        - { name: name, in: path, required: true, schema: { type: string } }
        - name: at
          in: query
          description: List only the links of the blocks at these positions. `0` is the root, and `0.3` its fourth link.
          schema: { type: array, items: { type: string } }
      responses:
        "200":
          description: The list of a very large version is incomplete.
          content:
            application/json:
              schema:
                type: object
                required: [blocks]
                additionalProperties: false
                properties:
                  base: { type: string, description: The CID of the version. Missing if an upload cannot build on it. }
                  blocks: { type: array, items: { type: string } }
                  links:
                    description: The links at each position, in place of `blocks`. If it ends early, ask for the remaining positions.
                    type: array
                    items: { type: array, items: { type: string } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}/check:
    post:
      operationId: checkName
      summary: Check content before it is published. Nothing changes, and the name need not exist.
      parameters:
        - { name: name, in: path, required: true, schema: { type: string } }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: The body for `POST /names/{name}`.
              required: [cid]
              properties:
                cid: { type: string }
      responses:
        "200":
          description: The warnings. An interactive client asks first if one has `breaks`.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Warning" } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}/export:
    post:
      operationId: exportKey
      summary: Return the private key of a name. That cannot be revoked.
      description: >-
        Needs a credential of the owner or an administrator, even in a trusted network. Only
        administrators get `self`. The audit entry is committed before the response, which no cache may keep.
      parameters:
        - { name: name, in: path, required: true, description: A published name or a key of `ipfs key list`., schema: { type: string } }
      responses:
        "200":
          description: The key, and the state of its name.
          content:
            application/json:
              schema:
                type: object
                required: [ipns, key, sequence]
                additionalProperties: false
                properties:
                  ipns: { type: string }
                  key: { type: string, format: byte, description: The content of a file for `ipfs key import`. }
                  target: { type: string, description: The path in the cluster's IPNS record. Missing if there is no record. }
                  sequence: { type: integer, description: The sequence number of that record. }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}/domains:
    get:
      operationId: nameDomains
      summary: Check the custom domains of a name, and order missing certificates.
      parameters:
        - { name: name, in: path, required: true, schema: { type: string } }
      responses:
        "200":
          description: One result for each domain.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Domain" } } }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /certificates:
    get:
      operationId: certificates
      summary: List the gateway's certificates, and the hosts that wait for one.
      responses:
        "200":
          description: One entry for each host; none without `gateway.tls_listen`.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/HostCertificate" } } }
        "503": { $ref: "#/components/responses/Error" }
  /certificates/{host}/renew:
    post:
      operationId: renewCertificate
      summary: Order a new certificate for a host now.
      description: Returns 429 if the order would strain the authority's limits, and 409 without `gateway.tls_listen`.
      parameters:
        - { name: host, in: path, required: true, schema: { type: string } }
      responses:
        "200":
          description: The order is due. It has ended when `GET /certificates` no longer shows `ordering`.
          content:
            application/json: { schema: { $ref: "#/components/schemas/HostCertificate" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "429": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /names/{name}/history:
    get:
      operationId: nameHistory
      summary: List the changes of a name.
      parameters:
        - { name: name, in: path, required: true, schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, default: 100 } }
      responses:
        "200":
          description: Latest first.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/NameChange" } } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /history/names:
    get:
      operationId: namesHistory
      summary: List the changes of all names that the caller may see.
      parameters:
        - { name: limit, in: query, schema: { type: integer, default: 100 } }
      responses:
        "200":
          description: Latest first.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/NameChange" } } }
        "400": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /pins/{hash}/announcements:
    get:
      operationId: announcements
      summary: Show when members have announced a pin, or another block, to the public network.
      parameters:
        - { name: hash, in: path, required: true, schema: { type: string } }
      responses:
        "200":
          description: The members that have announced it, should do so, or do not answer.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    peer: { type: string }
                    peer_name: { type: string }
                    at: { type: string, format: date-time, description: "Absent: not yet." }
                    until: { type: string, format: date-time }
                    error: { type: string }
        "404": { $ref: "#/components/responses/Error" }
  /check:
    get:
      operationId: check
      summary: Look for content as an outside node would. Each step may take 20 seconds.
      parameters:
        - { name: name, in: query, required: true, description: A CID or a name. A path may follow., schema: { type: string } }
      responses:
        "200":
          description: The steps of the search.
          content:
            application/json:
              schema:
                type: object
                required: [found, steps]
                properties:
                  cid: { type: string }
                  found: { type: boolean, description: A member has sent the root block and the blocks of the path. }
                  steps:
                    type: array
                    items:
                      type: object
                      properties:
                        step: { type: string, enum: [network, name, announced, address, relay, port, block, path] }
                        node: { type: string }
                        ok: { type: boolean }
                        text: { type: string }
        "400": { $ref: "#/components/responses/Error" }
  /mirrors:
    get:
      operationId: mirrors
      summary: List the mirrors that the caller may see, by name.
      responses:
        "200":
          description: The mirrors.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Mirror" } } }
    post:
      operationId: startMirror
      summary: Create a mirror of `source`, without waiting for its content.
      description: >-
        If the caller mirrors the source already, and names no other mirror, this changes that one.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/MirrorRequest" } }
      responses:
        "200":
          description: The mirror.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Mirror" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "507": { $ref: "#/components/responses/Error" }
  /mirrors/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    get:
      operationId: mirror
      summary: Show a mirror with its progress.
      responses:
        "200":
          description: The mirror.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Mirror" } }
        "404": { $ref: "#/components/responses/Error" }
    post:
      operationId: changeMirror
      summary: Change a mirror, and begin a refresh, even if the request has no fields.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/MirrorRequest" } }
      responses:
        "200":
          description: The mirror. Its state is `refreshing` until that refresh has ended.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Mirror" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      operationId: removeMirror
      summary: Remove a mirror and its claims. An interrupted removal continues in the background.
      responses:
        "200":
          description: The mirror as it was.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Mirror" } }
        "404": { $ref: "#/components/responses/Error" }
  /moves:
    get:
      operationId: moves
      summary: List the adoptions and exports of all members, latest first.
      responses:
        "200":
          description: The moves.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/MoveStatus" } } }
    post:
      operationId: startMove
      summary: Start an adoption or an export on this peer.
      description: The body has one of `from`, `list` and `to`. If an identical move is running, the response describes that one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                from: { type: string, description: "An absolute path, a URL, s3://BUCKET/PREFIX, or a service of `ipfs pin remote`." }
                list: { type: string, description: The text of a list. }
                to: { type: string, description: "Exports to an absolute path or s3://BUCKET/PREFIX." }
                kind: { type: string, enum: [kubo, cluster, service, file, folder, filebase, export] }
                dry_run: { type: boolean }
                patience: { type: string, default: 2m }
                gateways: { type: array, items: { type: string } }
                nodes: { type: array, items: { type: string } }
                token: { type: string, description: The token for the source service or cluster. }
                s3: { type: object, description: "endpoint, region, key, secret and session.", properties: { bucket_in_host: { type: boolean, description: Send requests to BUCKET.HOST. } }, additionalProperties: { type: string } }
                blocks_only: { type: boolean }
                release: { type: boolean }
                lost: { type: boolean, description: "With `release` it gives up what the cluster lacks, or a repository that is gone for good." }
                name: { type: string }
                label: { type: string }
                account: { type: string }
      responses:
        "200":
          description: The move.
          content:
            application/json: { schema: { $ref: "#/components/schemas/MoveStatus" } }
        "400": { $ref: "#/components/responses/Error" }
  /moves/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string } }
    get:
      operationId: move
      summary: Show the progress of a move.
      responses:
        "200":
          description: The move.
          content:
            application/json: { schema: { $ref: "#/components/schemas/MoveStatus" } }
        "404": { $ref: "#/components/responses/Error" }
    delete:
      operationId: stopMove
      summary: Stop a move. Everything that it has copied stays.
      responses:
        "200":
          description: The move.
          content:
            application/json: { schema: { $ref: "#/components/schemas/MoveStatus" } }
        "404": { $ref: "#/components/responses/Error" }
  /moves/{id}/problems:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string } }
    get:
      operationId: moveProblems
      summary: List the items that a move could not copy.
      responses:
        "200":
          description: One problem per line.
          content:
            application/x-ndjson: { schema: { $ref: "#/components/schemas/MoveProblem" } }
        "404": { $ref: "#/components/responses/Error" }
  /backups:
    get:
      operationId: backups
      summary: Describe the backups with content, without reading their destination.
      responses:
        "200":
          description: The last snapshots, failure, check and job.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Backups" } }
  /backups/snapshots:
    post:
      operationId: snapshots
      summary: List the snapshots in a destination, the oldest first.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                from: { type: string, description: "An absolute path or s3://BUCKET/PREFIX. Absent: the setting `backup.to`." }
                s3: { type: object, description: "endpoint, region, key, secret and session.", properties: { bucket_in_host: { type: boolean, description: Send requests to BUCKET.HOST. } }, additionalProperties: { type: string } }
      responses:
        "200":
          description: The snapshots.
          content:
            application/json:
              schema:
                type: object
                required: [place, snapshots]
                properties:
                  place: { type: string }
                  snapshots: { type: array, items: { $ref: "#/components/schemas/Snapshot" } }
                  own_disk: { type: string, description: The peer that has the place on a disk of its own. }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /backups/jobs:
    post:
      operationId: runBackupJob
      summary: Run a backup, a check, a prune or a restore.
      description: >-
        The cluster runs one job at a time, so this one may wait for another. The job continues if
        the client leaves.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [kind]
              additionalProperties: false
              properties:
                kind: { type: string, enum: [backup, check, prune, restore] }
                from: { type: string, description: "For a check or a restore, as in /backups/snapshots." }
                s3: { type: object, additionalProperties: { type: string } }
                take_over: { type: boolean, description: "Lets a backup continue after snapshots of another cluster. Lets a restore replace the original cluster, instead of beginning a trial." }
                purge: { type: boolean, description: "Lets a backup write all packs with unused blocks again, so that those expire." }
                dry_run: { type: boolean, description: Makes a prune or a restore only report what it would do. }
                snapshot: { type: string, description: "The start of an ID, for a restore. Absent: the latest." }
                force: { type: boolean }
                pins_only: { type: boolean }
                only: { type: object, description: "One of name, bucket and pin.", additionalProperties: { type: string } }
                unverified: { type: boolean, description: "Lets a restore use a snapshot that is stripped, forged, or of another secret." }
                allow_public: { type: boolean, description: Lets a restore publish buckets that have become private since the snapshot. }
                wait: { type: boolean, description: "Makes a restore respond only when the content has its minimum of copies, or with a failed job if it cannot get them." }
      responses:
        "200":
          description: The job, a line for each change. The last line has its result, which may be a failure.
          content:
            application/json: { schema: { $ref: "#/components/schemas/BackupJob" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      operationId: stopBackupJob
      summary: Stop the running backup, check or prune.
      parameters:
        - { name: force, in: query, schema: { type: boolean }, description: Also abandon all restores. Content that the peers have not fetched stays missing. }
      responses:
        "204": { description: It is stopped. }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /backups/stop:
    post:
      operationId: stopBackup
      summary: Like `DELETE /backups/jobs`, but no peer of any release abandons a restore without `force`.
      parameters:
        - { name: force, in: query, schema: { type: boolean } }
      responses:
        "204": { description: It is stopped. }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /backups/take-over:
    post:
      operationId: takeOver
      summary: End the trial of a restore, so that this cluster replaces the original.
      responses:
        "204": { description: The cluster is no trial. }
        "409": { $ref: "#/components/responses/Error" }
  /backups/missing:
    post:
      operationId: runMissingJob
      summary: Like /restore/missing, but from a snapshot, and with the content.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: The fields are those of a restore in /backups/jobs.
              properties:
                from: { type: string }
                s3: { type: object, additionalProperties: { type: string } }
                snapshot: { type: string }
                dry_run: { type: boolean }
                unverified: { type: boolean }
                wait: { type: boolean }
      responses:
        "200":
          description: The job, as from /backups/jobs.
          content:
            application/json: { schema: { $ref: "#/components/schemas/BackupJob" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /backups/problems:
    get:
      operationId: backupProblems
      summary: List all problems of the latest job.
      responses:
        "200":
          description: One problem per line.
          content:
            application/x-ndjson: { schema: { $ref: "#/components/schemas/BackupProblem" } }
        "409": { $ref: "#/components/responses/Error" }
  /secret:
    post:
      operationId: rotateSecret
      summary: Give the cluster a new secret.
      description: >-
        Running members switch to it at once, and the others when they return. New peers need it to
        join.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                secret: { type: string, pattern: "^[0-9a-fA-F]{64}$", description: "Absent: a random one." }
      responses:
        "200":
          description: The new secret. It is committed.
          content:
            application/json:
              schema:
                type: object
                required: [secret]
                additionalProperties: false
                properties:
                  secret: { type: string }
                  late:
                    description: Names of the members that do not have it yet.
                    type: array
                    items: { type: string }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /backup:
    get:
      operationId: backup
      summary: Save the state only. The file holds no content; `POST /backups/jobs` makes a backup with content.
      description: >-
        The file has the pinset and the rest of the state of one moment, such as keys, names and settings.
        Keys and settings are sealed with the cluster's secret. The last line proves that the file is
        not truncated. The response is compressed if the client accepts gzip.
      responses:
        "200":
          description: Values and pins between a first and a last line.
          content:
            application/x-ndjson: { schema: { type: object } }
        "503": { $ref: "#/components/responses/Error" }
  /restore:
    post:
      operationId: restore
      summary: Restore the state from a file of `GET /backup`, or add the pins of an IPFS Cluster export.
      description: >-
        Such a file holds no content, so the peers must have the blocks or find them on IPFS. The whole
        file is checked first. It may be compressed with zstd or gzip.
      parameters:
        - $ref: "#/components/parameters/RestoreForce"
        - $ref: "#/components/parameters/RestorePinsOnly"
        - $ref: "#/components/parameters/RestoreTakeOver"
        - $ref: "#/components/parameters/RestoreDryRun"
        - $ref: "#/components/parameters/RestoreName"
        - $ref: "#/components/parameters/RestoreBucket"
        - $ref: "#/components/parameters/RestorePin"
      requestBody:
        required: true
        content:
          application/x-ndjson: { schema: { type: object } }
      responses:
        "200":
          description: The numbers of restored and removed pins, and the plan of a dry run.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Restored" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /restore/plan:
    post:
      operationId: planRestore
      summary: Show what a restore would remove, turn back and keep. It changes nothing.
      parameters:
        - $ref: "#/components/parameters/RestoreForce"
        - $ref: "#/components/parameters/RestorePinsOnly"
        - $ref: "#/components/parameters/RestoreTakeOver"
        - $ref: "#/components/parameters/RestoreName"
        - $ref: "#/components/parameters/RestoreBucket"
        - $ref: "#/components/parameters/RestorePin"
      requestBody:
        required: true
        content:
          application/x-ndjson: { schema: { type: object } }
      responses:
        "200":
          description: The numbers of restored and removed pins, and the plan of a dry run.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Restored" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /restore/part:
    post:
      operationId: restorePart
      summary: Restore one name, bucket or pin into a cluster in use.
      parameters:
        - $ref: "#/components/parameters/RestoreForce"
        - $ref: "#/components/parameters/RestoreDryRun"
        - $ref: "#/components/parameters/RestoreName"
        - $ref: "#/components/parameters/RestoreBucket"
        - $ref: "#/components/parameters/RestorePin"
      requestBody:
        required: true
        content:
          application/x-ndjson: { schema: { type: object } }
      responses:
        "200":
          description: The numbers of restored and removed pins, and the plan of a dry run.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Restored" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /restore/missing:
    post:
      operationId: restoreMissing
      summary: Add the claims of a file that the cluster lacks. It removes and replaces nothing.
      description: >-
        It leaves out the claims of resources and of absent accounts, and those that have expired.
      parameters:
        - $ref: "#/components/parameters/RestoreDryRun"
      requestBody:
        required: true
        content:
          application/x-ndjson: { schema: { type: object } }
      responses:
        "200":
          description: The number of pins that got a claim back.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Restored" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /ipfs/erase:
    post:
      operationId: erase
      summary: >-
        Collect garbage on all members, and rewrite their local packs that have removed blocks. It
        fails with 409 until the upgrade is finished.
      parameters:
        - { name: local, in: query, schema: { type: boolean }, description: Only on this peer. }
      responses:
        "200":
          description: The result of each member.
          content:
            application/json:
              schema:
                type: object
                required: [peers]
                additionalProperties: false
                properties:
                  backups_until: { type: string, format: date-time, description: "About when the present snapshots expire, by this peer's settings, if a later one is complete. Absent without scheduled backups." }
                  peers:
                    type: array
                    items:
                      type: object
                      required: [peer, name, rewritten]
                      additionalProperties: false
                      properties:
                        peer: { type: string }
                        name: { type: string }
                        removed: { type: array, items: { type: string }, description: The CIDs of the collected blocks. }
                        rewritten: { type: integer, description: The number of rewritten packs. }
                        cold_until: { type: string, format: date-time, description: About when the cold objects that are mostly waste will be deleted. }
                        error: { type: string, description: Why the member's disk may still have unreferenced blocks. }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /ipfs/verify:
    post:
      operationId: verify
      summary: >-
        Read all blocks on the disk of this peer, or of the one in the header X-Underlay-Peer or the
        parameter peer, and look for damage.
      parameters:
        - { name: repair, in: query, schema: { type: boolean }, description: Wait until the damaged blocks have come from other peers. }
        - { name: cold, in: query, schema: { type: boolean }, description: Also read all cold packs from their place. }
      responses:
        "200":
          description: The progress of the check. The last line is the result.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Check" } }
        "400": { $ref: "#/components/responses/Error" }
  /cold:
    get:
      operationId: coldStores
      summary: List the stores in the places of all members' cold packs. That may take minutes.
      responses:
        "200":
          description: The stores, by place and ID.
          content:
            application/json:
              schema:
                type: object
                required: [stores]
                additionalProperties: false
                properties:
                  stores: { type: array, items: { $ref: "#/components/schemas/ColdStore" } }
                  errors: { type: array, items: { type: string }, description: The members and places whose stores are unknown. }
        "500": { $ref: "#/components/responses/Error" }
  /cold/{store}:
    delete:
      operationId: removeColdStore
      summary: Delete a store that no member uses. All members must answer, and every pin must have a copy.
      parameters:
        - { name: store, in: path, required: true, schema: { type: string }, description: The store's ID. }
        - { name: force, in: query, schema: { type: boolean }, description: "Delete it even if it was used in the last eight days, or its state is `unknown`. A store that was used in the last three hours is never deleted." }
      responses:
        "204": { description: The store is deleted. }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /health/consensus:
    get:
      operationId: consensus
      summary: Show this peer's view of the consensus.
      responses:
        "200":
          description: The view.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Consensus" } }
  /healthz:
    get:
      operationId: alive
      summary: Tell whether the process is alive. Every listener serves this.
      responses:
        "200":
          description: The process is alive.
          content:
            text/plain: { schema: { type: string } }
  /readyz:
    get:
      operationId: ready
      summary: >-
        Tell load balancers whether to send requests. Every listener serves this; the gateway's
        needs no quorum.
      responses:
        "200":
          description: The peer takes part in a cluster with a leader.
          content:
            text/plain: { schema: { type: string } }
        "503":
          description: The reason why the peer is not ready.
          content:
            text/plain: { schema: { type: string } }
  /overview:
    get:
      operationId: overview
      summary: Show the state of all peers, and all problems.
      description: |
        Each peer reports itself without waiting for others, so this works without a leader. The answer is at
        most a second old. A peer that does not answer is shown with its last report and an error.
      responses:
        "200":
          description: The cluster, as seen by this peer.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Overview" } }
        "500": { $ref: "#/components/responses/Error" }
  /traffic:
    get:
      operationId: traffic
      summary: Show each peer's limits on traffic to outsiders, and its largest users.
      responses:
        "200":
          description: All members, by name.
          content:
            application/json:
              schema:
                type: object
                required: [peers]
                properties:
                  peers: { type: array, items: { $ref: "#/components/schemas/PeerTraffic" } }
        "500": { $ref: "#/components/responses/Error" }
  /access/directory:
    get:
      operationId: directory
      summary: List the IDs and names of the accounts. A tenant gets only its own.
      responses:
        "200":
          description: The accounts, by name.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  required: [id, name]
                  additionalProperties: false
                  properties: { id: { type: string }, name: { type: string } }
  /access/self:
    get:
      operationId: self
      summary: Show the caller's credential and the use of its quota.
      responses:
        "200":
          description: The credential.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Self" } }
  /buckets:
    get:
      operationId: buckets
      summary: List the caller's buckets of the S3 API; all for an administrator.
      responses:
        "200":
          description: The buckets.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Bucket" } } }
        "503": { $ref: "#/components/responses/Error" }
  /buckets/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    get:
      operationId: bucket
      summary: Show a bucket, and count its objects.
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /buckets/{name}/snapshot:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    post:
      operationId: snapshotBucket
      summary: Pin the objects of a bucket as a folder.
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "507": { $ref: "#/components/responses/Error" }
  /buckets/{name}/give:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    post:
      operationId: giveBucket
      summary: Hand a bucket over to the account with a name or ID.
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [account], properties: { account: { type: string } } }
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /buckets/{name}/kind:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    post:
      operationId: setBucketKind
      summary: Make a bucket private, or put it on IPFS.
      description: New objects get the kind at once. The others are rewritten in the background, and `changing` shows the progress.
      parameters:
        - { name: collect, in: query, schema: { type: boolean }, description: "Collect garbage on all members after the rewriting. A bucket with objects becomes private only with it, and only for an administrator." }
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [kind], properties: { kind: { type: string, enum: [private, on-ipfs] } } }
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /buckets/{name}/copies:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    post:
      operationId: setBucketCopies
      summary: Give a bucket and its website their own number of copies.
      description: Existing objects, versions and parts of uploads follow in the background.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/CopyRange" }
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      operationId: resetBucketCopies
      summary: Make a bucket and its website follow the cluster's number of copies.
      responses:
        "200":
          description: The bucket.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Bucket" } }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /access/s3keys:
    get:
      operationId: s3Keys
      summary: List the keys of the S3 API without their secrets.
      responses:
        "200":
          description: The keys.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Credential" } } }
        "401": { $ref: "#/components/responses/Error" }
    post:
      operationId: makeS3Key
      summary: Create a key. Only this answer contains its secret.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/S3Wish" }
      responses:
        "201":
          description: The key.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/s3keys/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string } }
    get:
      operationId: s3Key
      summary: Show a key.
      responses:
        "200":
          description: The key.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "404": { $ref: "#/components/responses/Error" }
    put:
      operationId: changeS3Key
      summary: Change the given fields.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Wish" }
      responses:
        "200":
          description: The key.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
    delete:
      operationId: revokeS3Key
      summary: Revoke an S3 key on all peers. Running requests finish, and the buckets stay.
      responses:
        "204": { description: No peer accepts the key any more. }
        "404": { $ref: "#/components/responses/Error" }
  /access/gatewaykeys:
    get:
      operationId: gatewayKeys
      summary: List the keys of the public gateway without their secrets.
      responses:
        "200":
          description: The keys.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/GatewayKey" } } }
        "401": { $ref: "#/components/responses/Error" }
    post:
      operationId: makeGatewayKey
      summary: Create a gateway key. Only this answer contains its secret.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              additionalProperties: false
              properties:
                name: { type: string, description: "1 to 64 letters, digits, dots, hyphens and underscores." }
      responses:
        "201":
          description: The key.
          content:
            application/json: { schema: { $ref: "#/components/schemas/GatewayKey" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/gatewaykeys/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    delete:
      operationId: revokeGatewayKey
      summary: Revoke a gateway key on all peers. Running requests finish.
      responses:
        "204": { description: No peer with a leader accepts the key any more. }
        "404": { $ref: "#/components/responses/Error" }
  /access/tokens:
    get:
      operationId: tokens
      summary: List all tokens without their secrets, the oldest first.
      responses:
        "200":
          description: The list.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Credential" } } }
        "401": { $ref: "#/components/responses/Error" }
    post:
      operationId: makeToken
      summary: Create a token. Only this answer contains its secret.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Wish" } }
      responses:
        "201":
          description: The credential, valid on all peers.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
  /access/tokens/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string } }
    get:
      operationId: token
      summary: Show a token.
      responses:
        "200":
          description: The credential.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "404": { $ref: "#/components/responses/Error" }
    put:
      operationId: changeToken
      summary: Change the given fields on all peers at once; `null` removes the expiry or a limit.
      parameters:
        - { name: force, in: query, description: Also weaken the last credential with the scope admin., schema: { type: boolean } }
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Wish" } }
      responses:
        "200":
          description: The changed credential, valid on all peers.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      operationId: revokeToken
      summary: Revoke the credential on all peers, and abort its running requests. Its account keeps its pins.
      parameters:
        - { name: force, in: query, description: Also revoke the last credential with the scope admin., schema: { type: boolean } }
      responses:
        "204": { description: No peer accepts the credential any more. }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/accounts:
    get:
      operationId: accounts
      summary: List all accounts.
      responses:
        "200":
          description: The accounts, by name.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Account" } } }
  /access/accounts/{account}:
    parameters:
      - { name: account, in: path, required: true, description: Name or ID., schema: { type: string } }
    put:
      operationId: changeAccount
      summary: Change the name or the quota; `null` removes a limit.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: { type: string }
                max_pins: { type: integer, nullable: true }
                max_bytes: { type: integer, nullable: true }
      responses:
        "200":
          description: The changed account.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Account" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/accounts/{account}/give:
    parameters:
      - { name: account, in: path, required: true, description: Name or ID., schema: { type: string } }
    post:
      operationId: give
      summary: Hand all resources of the account over to another one. Repeat it if it is interrupted.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                to: { type: string, description: Name or ID. }
      responses:
        "200":
          description: Everything has moved.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Given" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/usage:
    get:
      operationId: accountUsage
      summary: Count the pins and bytes of all accounts. The peer reads all pins for that.
      responses:
        "200":
          description: The accounts, the largest first.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/AccountUsage" } } }
  /access/tenants:
    get:
      operationId: tenants
      summary: Show whether accounts are isolated as tenants.
      responses:
        "200":
          description: The state of the cluster.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Tenants" } }
    put:
      operationId: setTenants
      summary: Turn the isolation of tenants on or off, on all peers.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                "on": { type: boolean }
      responses:
        "200":
          description: The new state.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Tenants" } }
        "400": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /access/users:
    get:
      operationId: users
      summary: List all users without their secrets, the oldest first.
      responses:
        "200":
          description: The list.
          content:
            application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Credential" } } }
        "401": { $ref: "#/components/responses/Error" }
    post:
      operationId: makeUser
      summary: Create a user.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Wish" } }
      responses:
        "201":
          description: The credential, valid on all peers.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
  /access/users/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string } }
    get:
      operationId: user
      summary: Show a user.
      responses:
        "200":
          description: The credential.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "404": { $ref: "#/components/responses/Error" }
    put:
      operationId: changeUser
      summary: Change the given fields on all peers at once; `null` removes the expiry or a limit.
      parameters:
        - { name: force, in: query, description: Also weaken the last credential with the scope admin., schema: { type: boolean } }
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Wish" } }
      responses:
        "200":
          description: The changed credential, valid on all peers.
          content:
            application/json: { schema: { $ref: "#/components/schemas/Credential" } }
        "400": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      operationId: revokeUser
      summary: Revoke the credential on all peers, and abort its running requests. Its account keeps its pins.
      parameters:
        - { name: force, in: query, description: Also revoke the last credential with the scope admin., schema: { type: boolean } }
      responses:
        "204": { description: No peer accepts the credential any more. }
        "404": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
components:
  parameters:
    RestoreForce:
      name: force
      in: query
      description: Replace the data of a cluster that is not empty, or the selected thing.
      schema: { type: boolean, default: false }
    RestorePinsOnly:
      name: pins-only
      in: query
      description: Restore the pins only. All other resources stay, and keep their content.
      schema: { type: boolean, default: false }
    RestoreTakeOver:
      name: take-over
      in: query
      description: Replace the original cluster. Otherwise the backup of another cluster begins a trial.
      schema: { type: boolean }
    RestoreDryRun:
      name: dry-run
      in: query
      description: >-
        Change nothing, and return the plan. Prefer /restore/plan.
      schema: { type: boolean, default: false }
    RestoreName:
      name: name
      in: query
      description: >-
        Restore only the published name with this label. Prefer /restore/part.
      schema: { type: string }
    RestoreBucket:
      name: bucket
      in: query
      description: Restore only this bucket.
      schema: { type: string }
    RestorePin:
      name: pin
      in: query
      description: Restore only the pin of this CID.
      schema: { type: string }
    PinName:
      name: name
      in: query
      description: The whole name.
      schema: { type: string, minLength: 1 }
    NamePrefix:
      name: name-prefix
      in: query
      description: |
        Beginning of the name. A parameter `meta-KEY` selects pins with this metadata item, or with any value
        of it if it is empty. Several must all match.
      schema: { type: string }
    Limit:
      name: limit
      in: query
      description: >-
        The maximum number of items on a page. By default there is only one page.
      schema: { type: integer, minimum: 1, maximum: 10000 }
    After:
      name: after
      in: query
      description: >-
        Return the page after this position, the `X-Underlay-Next` of any peer. Pins that stay are
        listed once, whatever happens to others.
      schema: { type: string }
    Consistency:
      name: consistency
      in: query
      schema: { type: string, enum: [linearizable, stale], default: linearizable }
  headers:
    Next:
      description: Position of the next page; absent on the last one.
      schema: { type: string }
  responses:
    Name:
      description: The name after the request.
      content:
        application/json: { schema: { $ref: "#/components/schemas/Name" } }
    Error:
      description: The request has failed. With status 504 it may still have taken effect.
      content:
        application/json: { schema: { $ref: "#/components/schemas/Error" } }
    PinningError:
      description: The request has failed. The error has the form of the pinning service.
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties:
              error: { type: object, required: [reason], properties: { reason: { type: string }, details: { type: string } } }
  schemas:
    Name:
      type: object
      required: [label, versions]
      additionalProperties: false
      properties:
        label: { type: string }
        ipns: { type: string, description: "The name in the IPFS network, which never changes: /ipns/IPNS." }
        account: { type: string, description: The owner. }
        title: { type: string }
        plain: { type: boolean, description: "Only `ipfs name publish` has published it: it pins nothing, and its only address is the IPNS name." }
        gateway: { type: string, description: URL of the answering peer's gateway. }
        url: { type: string, description: Its own host below `gateway.sites_domain` or a public gateway with subdomains. }
        local_url: { type: string, description: "Its own host below `localhost`, for browsers on the peer's machine." }
        warnings:
          description: Problems of the current version, such as mistakes in `_redirects` and `_headers`.
          type: array
          items: { $ref: "#/components/schemas/Warning" }
        hosts: { type: array, items: { type: string } }
        former: { type: array, items: { type: string }, description: Earlier labels. They still lead here. }
        versions: { type: array, items: { $ref: "#/components/schemas/Version" }, description: Latest first. The first one that is no preview is current. }
        keep: { type: integer }
        keep_for: { type: integer, description: Nanoseconds. }
        editors: { type: array, items: { type: string }, description: The accounts that the name is shared with. }
        spa: { type: boolean, description: "A single-page app: index.html also serves the pages that have no file." }
        copies: { $ref: "#/components/schemas/CopyRange" }
        gone:
          type: object
          required: [at]
          properties:
            at: { type: string, format: date-time }
            by: { type: string }
    MirrorRequest:
      type: object
      description: An absent field keeps its value, or gets the default.
      additionalProperties: false
      properties:
        name: { type: string, description: "Lower-case letters, digits, dots and hyphens. The default is derived from the source." }
        source: { type: string, description: "An IPNS name, a DNSLink, a CID, a path below one of these, or the URL of a list." }
        max: { type: string, description: "The limit for one copy, such as 200GB. The default is four fifths of the room." }
        part: { type: string, description: "The part of the source to begin with, such as 2/5. The default is `random`." }
        keep_for: { type: string, description: How long a piece stays after the source has dropped it. The default is 30d. }
        every: { type: string, description: "The pause between two refreshes, at least 10s. The default is 5m." }
        piece: { type: string, description: The size above which content is split. The default is 1GiB. It cannot be changed. }
    Mirror:
      type: object
      description: >-
        `held` and `missing` are the pieces of the source; the missing bytes are an estimate.
        `dropped` pieces have left the source, but are still kept. `held` and `dropped` together
        stay within `max`.
      required: [name, source, max, keep_for, every, piece, created, state, held, missing, dropped]
      additionalProperties: false
      properties:
        name: { type: string }
        account: { type: string, description: Its ID; absent for the operator. }
        source: { type: string, description: "A path, or a URL without its query." }
        max: { type: integer, description: In bytes. }
        part: { type: string, description: Absent if the mirror begins at a random place. }
        keep_for: { type: integer, description: In nanoseconds. }
        every: { type: integer, description: In nanoseconds. }
        piece: { type: integer, description: In bytes. }
        created: { type: string, format: date-time }
        state: { type: string, enum: [refreshing, complete, full, failing, removing] }
        problem: { type: string, description: It stays until a refresh succeeds. It may quote the source. }
        refreshed: { type: string, format: date-time, description: The end of the last refresh without a problem. }
        root: { type: string, description: The CID of the source when it was last read; absent for a URL. }
        notes: { type: string, description: "Why the mirror leaves content out, and how to get it; one note on each line. Notes do not affect `state`." }
        holes:
          type: object
          description: The blocks of the source that no node has sent; absent if there are none.
          required: [count, blocks]
          additionalProperties: false
          properties:
            count: { type: integer }
            blocks: { type: array, items: { type: string }, description: The CIDs of the first hundred. }
        held: { $ref: "#/components/schemas/PieceCount" }
        missing: { $ref: "#/components/schemas/PieceCount" }
        fetching: { type: integer, description: "Bytes of missing pieces that have arrived, but are not pinned yet." }
        dropped: { $ref: "#/components/schemas/PieceCount" }
        denied: { type: integer, description: The number of blocks that a denylist has excluded. }
    PieceCount:
      type: object
      required: [pieces, bytes]
      additionalProperties: false
      properties:
        pieces: { type: integer }
        bytes: { type: integer }
    MoveStatus:
      type: object
      required: [id, kind, place, peer, state]
      additionalProperties: false
      properties:
        id: { type: string }
        kind: { type: string }
        place: { type: string, description: "The source or target, without credentials." }
        peer: { type: string }
        peer_name: { type: string }
        peer_down: { type: boolean, description: The move waits until its peer is back. }
        dry_run: { type: boolean }
        release: { type: boolean }
        state: { type: string, enum: [waiting, reading, securing, releasing, done, stopped, failed] }
        error: { type: string }
        started: { type: string, format: date-time }
        updated: { type: string, format: date-time }
        pins: { type: integer }
        files: { type: integer }
        keys: { type: integer }
        names: { type: integer }
        settings: { type: integer }
        known: { type: integer, description: The number of items that the cluster already had. }
        pending: { type: integer, description: Pins whose holders still need blocks. }
        bytes: { type: integer }
        incomplete: { type: integer }
        refused: { type: integer }
        problems: { type: array, maxItems: 10, items: { $ref: "#/components/schemas/MoveProblem" } }
        notes: { type: array, items: { type: string } }
        warnings: { type: array, maxItems: 10, items: { type: string }, description: "Results that can break an application, although the move succeeds." }
    Backups:
      type: object
      required: [to, every]
      additionalProperties: false
      properties:
        to: { type: string, description: "This peer's setting `backup.to`." }
        every: { type: number, description: "Seconds between two backups; 0: only on request." }
        latest: { $ref: "#/components/schemas/Snapshot" }
        complete: { $ref: "#/components/schemas/Snapshot" }
        place: { type: string, description: The destination of the latest snapshot. }
        own_disk: { type: string, description: The peer that has the latest snapshot on a disk of its own. }
        old_secret: { type: boolean, description: "`latest` or `complete` needs a secret from before a rotation." }
        failure: { type: string, description: Why the last backup failed. }
        failing_since: { type: string, format: date-time }
        check: { $ref: "#/components/schemas/BackupCheck" }
        job: { $ref: "#/components/schemas/BackupJob" }
        filling: { type: array, items: { $ref: "#/components/schemas/Filling" } }
        trial: { type: boolean, description: The cluster is the trial of a restore. }
    Snapshot:
      type: object
      required: [id, taken, roots, bytes, written, lacking, complete]
      additionalProperties: false
      properties:
        id: { type: string }
        taken: { type: string, format: date-time }
        roots: { type: integer, description: Pins and trees of files. }
        bytes: { type: integer, description: The size of the packs that it needs. }
        written: { type: integer, description: The bytes that it has added. }
        lacking: { type: integer, description: The number of roots with missing blocks. }
        complete: { type: boolean, description: "It lacks nothing, none of its files is damaged or archived, and it is neither stripped nor forged." }
        error: { type: string, description: Why it is unreadable. }
        damaged: { type: integer, description: Its files that are missing or known to be damaged. }
        archived: { type: integer, description: Its files in an archive class of storage. }
        authentication: { type: string, enum: [authentic, none, other_secret, stripped, forged] }
        secret_mark: { type: string, description: "Identifies the secret that opens it, without revealing that." }
    BackupJob:
      type: object
      required: [id, kind, state]
      additionalProperties: false
      properties:
        id: { type: string }
        kind: { type: string }
        scheduled: { type: boolean }
        place: { type: string }
        peer: { type: string }
        peer_name: { type: string }
        state: { type: string, enum: [running, done, failed, stopped] }
        started: { type: string, format: date-time }
        updated: { type: string, format: date-time }
        step: { type: string }
        read: { type: integer }
        written: { type: integer }
        error: { type: string }
        status: { type: integer, description: The HTTP status of the error. }
        warning: { type: string }
        snapshot: { $ref: "#/components/schemas/Snapshot" }
        pruned: { type: object, description: "The removed snapshots, packs and bytes, and any skipped files as locked.", additionalProperties: { type: integer } }
        check: { $ref: "#/components/schemas/BackupCheck" }
        restored: { $ref: "#/components/schemas/Restored" }
        filling: { $ref: "#/components/schemas/Filling" }
        problems: { type: array, description: The first ones., items: { $ref: "#/components/schemas/BackupProblem" } }
        problem_count: { type: integer }
    BackupCheck:
      type: object
      additionalProperties: false
      properties:
        at: { type: string, format: date-time }
        snapshots: { type: integer }
        packs: { type: integer }
        damaged: { type: integer, description: Files that are damaged or missing. }
        lost: { type: integer, description: Roots and snapshots that cannot be restored. }
        incomplete: { type: integer, description: Snapshots that are not complete. }
        latest_incomplete: { type: boolean }
        unauthenticated: { type: integer, description: Snapshots without authentication or of another secret. }
    BackupProblem:
      type: object
      required: [reason]
      additionalProperties: false
      properties:
        file: { type: string, description: The path of the file in the destination. }
        cid: { type: string }
        name: { type: string }
        snapshot: { type: string }
        reason: { type: string }
    Filling:
      type: object
      required: [snapshot, place, since]
      additionalProperties: false
      properties:
        snapshot: { type: string }
        place: { type: string }
        since: { type: string, format: date-time }
        waiting: { type: string, description: The members that still read from it. }
        lost: { type: integer, description: Roots that lack blocks because of damage. }
        error: { type: string }
    MoveProblem:
      type: object
      required: [what, reason]
      properties:
        what: { type: string }
        name: { type: string }
        incomplete: { type: boolean, description: Only blocks are missing. }
        reason: { type: string }
    Version:
      type: object
      required: [cid, at]
      additionalProperties: false
      properties:
        cid: { type: string }
        at: { type: string, format: date-time }
        by: { type: string, description: The account that published it. }
        person: { type: string, description: "The user or token that acted for `by`, unless that is its own account." }
        made_current:
          description: The change that restored this version, or published this preview.
          type: object
          required: [at]
          additionalProperties: false
          properties:
            at: { type: string, format: date-time }
            by: { type: string }
            person: { type: string }
        file: { type: string }
        path: { type: string, description: "The target, if that is a path below the CID or another name." }
        preview: { type: boolean }
        label: { type: string, description: The label of a preview. }
        url: { type: string, description: "The address of a preview, in the same form as that of a name." }
        local_url: { type: string, description: "The address of a preview, in the same form as that of a name." }
        denied: { type: boolean, description: Taken down under its CID too. }
        project: { type: string, description: Identifies the project that built the version. }
        undone: { type: boolean, description: "It was rolled back, so a later `return` to `previous` skips it." }
    NameChange:
      type: object
      required: [at, did, title, ipns]
      additionalProperties: false
      properties:
        at: { type: string, format: date-time }
        by: { type: string, description: "The account that has made the change, or `cluster` for a bucket's later versions." }
        credential: { type: string, description: "The token, if it has the scope `publish:NAME`." }
        did: { type: string, enum: [published, replaced, previewed, rolled back, renamed, handed over, shared, unshared, changed the settings of, took down, brought back, removed] }
        title: { type: string }
        ipns: { type: string }
        account: { type: string, description: The owner after the change. }
        cid: { type: string, description: The new version. }
        was: { type: string, description: The earlier title. }
        person: { type: string, description: "The user or token that acted for `by`, unless that is its own account." }
        editor: { type: string, description: The account that was added or removed as an editor. }
        files:
          description: How a new version differs from the one before. Absent if they differ in too many files.
          type: object
          required: [did, path]
          additionalProperties: false
          properties:
            did: { type: string, enum: [added, replaced, renamed, moved, removed, changed] }
            path: { type: string, description: The first file or folder. }
            to: { type: string, description: Its new path. }
            more: { type: integer, description: The number of others. }
        undo: { type: object, description: The body for `POST /names/IPNS` that takes the change back. }
    PublishedList:
      type: object
      required: [label, ipns, cid, selection, pins, bytes]
      additionalProperties: false
      properties:
        label: { type: string }
        ipns: { type: string, description: Mirrors follow `/ipns/IPNS`. }
        cid: { type: string, description: The current version. }
        selection:
          type: object
          properties:
            name: { type: string }
            label: { type: string }
            account: { type: string, description: An ID. }
        pins: { type: integer }
        bytes: { type: integer, description: The sum of the known sizes. }
        left_out: { type: integer, description: Matching pins and names of other accounts. Absent for a tenant. }
        problem: { type: string, description: Why the list is not current. }
    Warning:
      type: object
      required: [file, text]
      properties:
        file: { type: string, description: "Empty: the whole website." }
        line: { type: integer }
        text: { type: string }
        kind:
          type: string
          description: Identifies the problem for programs. Missing for most mistakes in one line of a rule file.
          enum: [absolute_paths, gateway_paths, spa, empty, no_home_page, other_project, follows_bucket, placeholder_host, unreadable_rules, unprotected]
        breaks: { type: boolean, description: Publishing would break the website. }
    HostCertificate:
      type: object
      required: [host, state]
      additionalProperties: false
      properties:
        host: { type: string }
        state: { type: string, enum: [valid, missing, earlier_authority] }
        authority: { type: string, description: The host and path of the ACME server that has issued it. }
        end: { type: string, format: date-time }
        next: { type: string, format: date-time, description: When the next order is due. }
        ordering: { type: boolean, description: An order is due or running. }
        error: { type: string, description: Why the last order has failed. }
    Domain:
      type: object
      required: [host, url, state, text, records]
      additionalProperties: false
      properties:
        host: { type: string }
        url: { type: string }
        state: { type: string, enum: [works, no_record, wrong_record, cached, proxy, unreachable, caa, certificate, unknown] }
        text: { type: string, description: "The reason, and what to do." }
        records:
          description: The DNS records to enter.
          type: array
          items:
            type: object
            required: [name, type, value]
            properties: { name: { type: string }, type: { type: string }, value: { type: string } }
    Rule:
      type: object
      required: [rule, by, at]
      additionalProperties: false
      properties:
        rule: { type: string }
        status: { type: integer, enum: [410, 451] }
        reason: { type: string }
        by: { type: string, description: Credential that made the rule. }
        at: { type: string, format: date-time }
    Check:
      type: object
      required: [peer, checked, total, damaged]
      additionalProperties: false
      properties:
        peer: { type: string }
        checked: { type: integer, description: Bytes. }
        total: { type: integer }
        damaged: { type: integer, description: Damaged or lost blocks. }
        repaired: { type: integer, description: Blocks that were repaired during the check. }
    Error:
      type: object
      required: [code, message, error_code]
      additionalProperties: false
      properties:
        code: { type: integer, description: The HTTP status. }
        message: { type: string, description: For people. Its wording may change. }
        error_code:
          type: string
          description: For programs. docs/reference/rest.md lists the codes; later releases may add some.
    Pin:
      type: object
      required: [cid, name, mode, allocations, replication_factor_min, replication_factor_max, timestamp]
      properties:
        cid: { type: string }
        name: { type: string }
        mode: { type: string, enum: [recursive, direct] }
        type: { type: string }
        allocations: { type: array, nullable: true, items: { type: string } }
        replication_factor_min: { type: integer }
        replication_factor_max: { type: integer }
        metadata: { type: object, nullable: true, additionalProperties: { type: string } }
        expire_at: { type: string, format: date-time }
        timestamp: { type: string, format: date-time }
    Claim:
      description: The request of one owner to keep a CID pinned.
      type: object
      required: [owner, name, mode, replication_factor_min, replication_factor_max, created]
      properties:
        owner: { type: string, description: "The ID of an account, such as `token ID`, `user NAME` or `cluster`; or `request ID`, `name IPNS` or `bucket ID`." }
        name: { type: string }
        mode: { type: string, enum: [recursive, direct] }
        replication_factor_min: { type: integer }
        replication_factor_max: { type: integer }
        metadata: { type: object, nullable: true, additionalProperties: { type: string } }
        expire_at: { type: string, format: date-time }
        created: { type: string, format: date-time }
    PinStatus:
      type: object
      required: [cid, name, created, peer_map]
      properties:
        minimum: { type: integer, description: "The pin's least number of copies. Present only if it has fewer holders." }
        cid: { type: string }
        name: { type: string }
        created: { type: string, format: date-time }
        metadata: { type: object, nullable: true, additionalProperties: { type: string } }
        peer_map:
          type: object
          additionalProperties:
            type: object
            required: [peername, status, timestamp, error, attempt_count]
            properties:
              peername: { type: string }
              status: { type: string }
              timestamp: { type: string, format: date-time }
              error: { type: string }
              attempt_count: { type: integer }
              progress:
                description: Progress of a peer that fetches the pin.
                type: object
                additionalProperties: false
                required: [nodes, bytes]
                properties:
                  nodes: { type: integer }
                  bytes: { type: integer }
    Change:
      type: object
      required: [cid]
      properties:
        op: { type: string, enum: [pin, amend, unpin], default: pin }
        reset: { type: array, items: { type: string }, description: "With `amend`; see that operation." }
        cid: { type: string }
        name: { type: string }
        mode: { type: string, enum: [recursive, direct] }
        replication_factor_min: { type: integer }
        replication_factor_max: { type: integer }
        metadata: { type: object, additionalProperties: { type: string } }
        expire_at: { type: string, format: date-time }
        pin_update: { type: string, nullable: true }
    Changed:
      type: object
      required: [line, status]
      additionalProperties: false
      properties:
        line: { type: integer, minimum: 1 }
        cid: { type: string }
        status: { type: integer }
        error: { type: string }
    Move:
      type: object
      required: [cid, from, to]
      additionalProperties: false
      properties:
        cid: { type: string }
        name: { type: string }
        from: { type: string }
        to: { type: string }
        error: { type: string, description: Reason why `from` still holds the pin; `to` may hold it too. }
    CopyRange:
      type: object
      description: The least and the greatest number of holders. Both are -1 for every peer.
      required: [min, max]
      additionalProperties: false
      properties: { min: { type: integer }, max: { type: integer } }
    Replication:
      type: object
      additionalProperties: false
      properties:
        copies: { $ref: "#/components/schemas/CopyRange" }
        balance: { type: boolean, description: Whether pins move from fuller to emptier peers. }
        balance_rate: { type: integer, description: "Bytes per second for balancing; 0: no limit." }
        drain_rate: { type: integer, description: "Bytes per second for drains and missing copies; 0: no limit." }
    Upgrade:
      type: object
      description: The progress of the upgrade to the release of the responding peer.
      required: [from, to, finished]
      properties:
        from: { type: string, description: The previous release. }
        to: { type: string }
        finished: { type: boolean, description: The cluster refuses members of the previous release. }
        waiting:
          type: array
          description: Members that are not known to run the new release.
          items: { type: string }
        rollback_until: { type: string, format: date-time, description: When the upgrade finishes by itself. Absent until all members are upgraded. }
    Transfers:
      type: object
      description: The leader's work on the holders of pins. Absent until it has counted them.
      required: [pins, bytes, copied, rate]
      additionalProperties: false
      properties:
        reason: { type: string, enum: [copies, drain, zones, balance], description: Absent while none run. }
        pins: { type: integer, description: Pins that are left. }
        bytes: { type: integer, description: Bytes that are left to copy. }
        copied: { type: integer }
        rate: { type: integer, description: Bytes per second since the work began. }
        seconds_left: { type: integer }
        unplaced: { type: integer, description: Pins below their minimum that no other member can take. }
        crowded: { type: integer, description: "Pins with several holders in one zone, because other zones have no room." }
        drains:
          type: array
          items:
            type: object
            required: [peer, done, pins, bytes]
            additionalProperties: false
            properties:
              peer: { type: string }
              done: { type: boolean, description: The member is no longer a holder of any pin. }
              pins: { type: integer, description: Pins that still have it as a holder. }
              bytes: { type: integer }
              no_room: { type: integer, description: Pins that fit on no other member that answers. }
              no_peer: { type: integer, description: Pins that need more copies than there are other members. }
    Event:
      type: object
      required: [type, at]
      additionalProperties: false
      properties:
        id: { type: string }
        index: { type: integer }
        type: { type: string, enum: [start, pinned, unpinned, status, membership] }
        cid: { type: string }
        name: { type: string }
        peer: { type: string }
        status: { type: string }
        error: { type: string }
        by: { type: string, description: "The ID of the account that changed the pinset, such as `token ID` or `user NAME`." }
        at: { type: string, format: date-time }
    Restored:
      type: object
      required: [values, pins, removed]
      additionalProperties: false
      properties:
        values: { type: integer }
        pins: { type: integer }
        removed: { type: integer }
        warning: { type: string, description: Names some of the unreadable records. }
        trial: { type: boolean, description: "The cluster is a trial now, until `POST /backups/take-over`." }
        plan: { $ref: "#/components/schemas/RestorePlan" }
    RestorePlan:
      type: object
      additionalProperties: false
      properties:
        removes: { type: array, items: { $ref: "#/components/schemas/RestoreItems" } }
        reverts: { type: array, items: { $ref: "#/components/schemas/RestoreItems" } }
        keeps: { type: array, items: { $ref: "#/components/schemas/RestoreItems" } }
    RestoreItems:
      type: object
      required: [kind, count]
      additionalProperties: false
      properties:
        kind: { type: string }
        count: { type: integer }
        examples: { type: array, items: { type: string } }
    Consensus:
      type: object
      required: [id, leader, state, voter, term, applied, last_index, last_contact_ms]
      additionalProperties: false
      properties:
        id: { type: string }
        leader: { type: string }
        state: { type: string }
        voter: { type: boolean }
        spare: { type: boolean, description: "It lacks a vote by design: there are enough voters, or it is an edge." }
        term: { type: integer }
        applied: { type: integer }
        last_index: { type: integer }
        last_contact_ms: { type: integer }
        waiting:
          type: object
          description: >-
            On the leader: by ID, the reason why a new member that has caught up has no vote.
          additionalProperties: { type: string }
        caution: { type: string, description: Why no further disk may be replaced now. }
    Cold:
      type: object
      description: A peer's cold packs, in bytes. Absent without `storage.cold`. With it, `disk` describes all of the peer's content.
      required: [store, place, max, bytes, waiting, retired, disk_used, disk_max]
      additionalProperties: false
      properties:
        store: { type: string, description: The ID of the peer's store and its prefix in the place. }
        place: { type: string }
        endpoint: { type: string }
        max: { type: integer, description: "The setting `storage.cold_max`, or less if `bounded`." }
        bounded: { type: boolean, description: "The size of the place's volume, or a quota that is used up, lowers `max`." }
        bytes: { type: integer, description: The packs in the place. }
        waiting: { type: integer, description: Full packs that wait for their upload. }
        retired: { type: integer, description: The part of `bytes` that waits for deletion. }
        disk_used: { type: integer, description: Content on the disk without the cache. }
        disk_max: { type: integer }
        listed: { type: string, format: date-time, description: The last complete listing of the place. }
        doubt: { type: string, description: Why the peer's cold copies do not count now. }
        failure: { type: string, description: Why uploads or deletions fail or are held back. }
        absent_packs: { type: integer, description: Packs whose objects are missing in the place. }
        archived_packs: { type: integer, description: Packs in an archive class of storage. }
        expires: { type: boolean, description: A rule of the bucket will delete objects. }
        other_disk: { type: boolean, description: A copy of the peer's disk uses its store. }
        suspect: { type: boolean, description: "Damage was found in the store, and no check of all cold packs has passed since." }
        unused: { type: array, items: { type: string }, description: This cluster's stores without a member. From the last search by any member. }
    ColdStore:
      type: object
      required: [id, place, state, packs, bytes]
      additionalProperties: false
      properties:
        id: { type: string }
        place: { type: string }
        state: { type: string, enum: [in_use, recently_used, unused, other_cluster, unknown], description: "`recently_used`: no member uses it, but a peer has in the last three hours. `unknown`: it does not name its cluster or its last use, a member that is down may use it, or the cluster is a trial." }
        peer: { type: string, description: "The members that use the store, or else the peer that wrote it." }
        packs: { type: integer }
        bytes: { type: integer }
        active: { type: string, format: date-time, description: "The last use by a running peer, within an hour." }
    TrafficLimits:
      type: object
      description: A peer's limits on traffic, in bytes. Absent if it has none; it then counts nothing.
      required: [sent]
      properties:
        rate: { type: integer, description: The limit for one second. }
        sent: { type: integer, description: Since the peer's start. }
        allowance:
          type: object
          required: [monthly, capacity, left, state]
          properties:
            monthly: { type: integer, description: The refill in 30 days. }
            capacity: { type: integer, description: The most that the allowance holds. }
            left: { type: integer }
            state: { type: string, enum: [ok, low, keys_only, spent] }
    PeerTraffic:
      type: object
      description: The list of keys is complete, and its entry without a name has all other traffic. The others have the ten largest.
      required: [id, name]
      properties:
        id: { type: string }
        name: { type: string }
        error: { type: string, description: Why the other fields are unknown. }
        limits: { $ref: "#/components/schemas/TrafficLimits" }
        since: { type: string, format: date-time, description: The start of the time that the lists cover. }
        keys: { $ref: "#/components/schemas/TrafficUsers" }
        clients: { $ref: "#/components/schemas/TrafficUsers" }
        roots: { $ref: "#/components/schemas/TrafficUsers" }
    TrafficUsers:
      type: array
      items:
        type: object
        required: [name, bytes]
        properties: { name: { type: string }, bytes: { type: integer } }
    Overview:
      type: object
      required: [at, asked, leader, term, pins, peers, alerts, verdict]
      additionalProperties: false
      properties:
        at: { type: string, format: date-time }
        asked: { type: string, description: ID of the answering peer. }
        leader: { type: string, description: ID of the leader; empty while there is none. }
        term: { type: integer }
        pins: { type: integer, description: Number of pins. }
        peers: { type: array, items: { $ref: "#/components/schemas/PeerOverview" } }
        backup:
          type: object
          description: The backups with content. `GET /backups` has destinations and causes. Absent if no peer that answers knows.
          required: [destination, every]
          additionalProperties: false
          properties:
            destination: { type: boolean, description: A member has the setting `backup.to`. }
            every: { type: number, description: "Seconds between two backups; 0: no destination, or only on request." }
            complete: { type: string, format: date-time, description: The moment of the last complete backup. Absent without one. }
            incomplete: { type: boolean, description: The latest snapshot is not complete. }
            failing: { type: boolean, description: The last backup has failed. }
            running: { type: boolean, description: A backup is running. }
            advanced: { type: string, format: date-time, description: "The last progress of the latest job, if that is a running or successful backup." }
            lost: { type: integer, description: "Pins, trees of files and snapshots that the last check could not read." }
            own_disk: { type: string, description: The peer that has the backups on a disk of its own. }
            old_secret: { type: boolean, description: The backups still need a secret from before a rotation. }
            filling: { type: boolean, description: The holders are fetching the content of a restore. }
            unreadable: { type: boolean, description: A member cannot read the source of that restore. }
            trial: { type: boolean, description: "The cluster is the trial of a restore, and makes no backups." }
        alerts:
          type: array
          description: Problems, the worst first.
          items:
            type: object
            required: [grave, kind, text, repair]
            additionalProperties: false
            properties:
              grave: { type: boolean }
              kind: { type: string, enum: [leader, down, vote, pins, copies, disk, sick, slow, blocks, public, unfetchable, nodes, names, setaside, buckets, behind, expiry, https, version, secret, room, zones, spread, unplaced, adds, drain, settings, mismatch, split, upgrade, backup, purge, links, elections, mirrors, traffic, cold] }
              text: { type: string }
              repair: { type: string, description: The way to solve it; empty if there is nothing to do. }
              peer: { type: string, description: ID of the peer that it concerns. }
              since: { type: string, format: date-time }
        copies:
          type: object
          description: Numbers of pins with too few copies on reachable peers. Absent until they are counted.
          required: [away, incomplete, single]
          additionalProperties: false
          properties:
            away: { type: integer, description: "Pins without a reachable copy, which a holder that is down may have." }
            unproven: { type: integer, description: "Those of `away` that no member had when all were last asked. They may never have been found." }
            incomplete: { type: integer, description: "Pins without a complete copy, although all their holders respond." }
            failed: { type: integer, description: Those of `incomplete` that a holder has failed to fetch. }
            lost: { type: integer, description: Those of `failed` whose content the cluster has seen. }
            single: { type: integer, description: Pins with one copy. }
            below_minimum: { type: integer, description: "Pins with fewer copies than their minimum, except new ones that are being fetched." }
        counts:
          type: object
          description: Numbers of pins by their progress. Absent until they are counted.
          required: [total, held, in_progress, failing, unreachable, fewer]
          additionalProperties: false
          properties:
            total: { type: integer }
            held: { type: integer, description: Complete on all reachable holders. }
            in_progress: { type: integer }
            failing: { type: integer }
            unreachable: { type: integer, description: All their holders are down. }
            fewer: { type: integer, description: Held pins with some holders down. }
            as_of: { type: string, format: date-time, description: Set if the counts are not current. }
        may_lose:
          type: object
          description: How many peers may be lost right now. Absent until the copies are counted.
          required: [peers, voters, content]
          additionalProperties: false
          properties:
            peers: { type: integer, description: The smaller of `voters` and `content`. }
            voters: { type: integer, description: How many voters may be lost before the quorum is. }
            content: { type: integer, description: "The fewest reachable copies of any stored pin, less one." }
        room:
          type: object
          description: Bytes of content that fit, with the default number of copies.
          required: [copies, free, size]
          additionalProperties: false
          properties:
            copies:
              type: object
              properties: { min: { type: integer }, max: { type: integer } }
            free: { type: integer }
            size: { type: integer, description: The bytes that would fit if all members were empty. }
        transfers: { $ref: "#/components/schemas/Transfers" }
        upgrade: { $ref: "#/components/schemas/Upgrade" }
        verdict:
          type: object
          required: [grade, text, next]
          additionalProperties: false
          properties:
            grade: { type: string, enum: [good, warn, bad] }
            text: { type: string, description: Whether content is available. }
            next: { type: string, description: "The effect of another loss, or the work in progress." }
    PeerOverview:
      type: object
      required: [id, name, version, started, consensus, disk, memory, pins, behind]
      additionalProperties: false
      properties:
        id: { type: string }
        name: { type: string }
        version: { type: string }
        tags: { type: object, additionalProperties: { type: string } }
        edge: { type: boolean, description: It neither votes nor holds pins. }
        draining: { type: boolean, description: It gives its pins to the others. }
        reached_by:
          type: array
          items: { type: string }
          description: The IDs of the members that reach it, if the responding peer does not.
        sick:
          type: array
          description: Its volumes that do not work. It then counts as down, and `error` is set.
          items:
            type: object
            required: [volume, dir, fault]
            additionalProperties: false
            properties:
              volume: { type: string, enum: [log, state, pins, packs] }
              dir: { type: string }
              fault: { type: string, enum: [hung, read-only, gone] }
        essential:
          type: boolean
          description: Its loss stops writes, whatever `may_lose.voters` says, because the other voters do not reach each other.
        copies_setting:
          type: object
          description: The number of copies in its settings, which may not be the one in use.
          properties: { min: { type: integer }, max: { type: integer } }
        counts:
          type: object
          description: Numbers of pins. Absent until they are counted.
          required: [by_status, assigned, last]
          additionalProperties: false
          properties:
            by_status: { type: object, additionalProperties: { type: integer } }
            assigned: { type: integer, description: Pins that name it as a holder. }
            last: { type: integer, description: Its pins without a reachable copy on another member. }
        started: { type: string, format: date-time }
        consensus:
          type: object
          required: [leader, term, voter, applied, last_contact_ms]
          additionalProperties: false
          properties:
            leader: { type: string }
            term: { type: integer }
            voter: { type: boolean }
            spare: { type: boolean, description: "It lacks a vote by design: there are enough voters, or it is an edge." }
            applied: { type: integer }
            last_contact_ms: { type: integer }
            chosen: { type: boolean, description: It leads by an operator's command. }
            step_downs: { type: integer, description: How often late heartbeats have cost it the lead in the last ten minutes. }
            waiting:
              type: object
              description: >-
                On the leader: by ID, the reason why a new member that has caught up has no vote.
              additionalProperties: { type: string }
        disk:
          type: object
          required: [used, free, cached, damaged, full_in]
          additionalProperties: false
          properties:
            used: { type: integer }
            free: { type: integer, description: Bytes left for pins and files. }
            garbage: { type: integer, description: "The used bytes that no pin or file needed at the last measurement. They make room when space is needed." }
            cached: { type: integer, description: "Bytes that only visitors have read. They make room when space is needed." }
            damaged: { type: integer, description: Damaged or lost blocks that no other peer has sent yet. }
            repaired: { type: integer, description: Blocks that were repaired since the peer's start. }
            full_in: { type: integer, description: "Seconds until the space is full, at the rate of the last days; 0: unknown or never." }
            verified: { type: string, format: date-time, description: When the last check of all blocks on the disk ended. }
        memory:
          type: object
          required: [used, limit]
          additionalProperties: false
          properties: { used: { type: integer }, limit: { type: integer } }
        pins:
          type: object
          description: Number of pins, and of those that the peer does not hold yet.
          required: [total, queued, pinning, failed, scanning]
          additionalProperties: false
          properties:
            total: { type: integer }
            queued: { type: integer }
            pinning: { type: integer }
            failed: { type: integer }
            faulty: { type: integer, description: "Failed pins with another cause than missing content, such as a full disk." }
            scanning: { type: boolean }
        set_aside:
          type: array
          description: >-
            Directories with damaged consensus data, kept when the peer joined as a new member.
          items: { type: string }
        apart:
          type: array
          description: >-
            A sentence about each peer in the settings that belongs to another cluster, with the fix.
          items: { type: string }
        expiring:
          type: array
          description: Its certificates that expire within two weeks, and that nothing renews.
          items:
            type: object
            required: [use, name, end]
            properties:
              use: { type: string, enum: [api, client_ca, gateway] }
              name: { type: string, description: "The file, or the gateway's host." }
              end: { type: string, format: date-time }
        secret_differs: { type: boolean, description: The secret in its settings is not the one in use. }
        uncertified: { type: array, items: { type: string }, description: Hosts of the gateway without a valid certificate from its authority. }
        purges:
          type: object
          description: The purges that the CDN has not confirmed. Only on a leader with a CDN.
          required: [waiting, longest]
          properties:
            waiting: { type: integer }
            longest: { type: number, description: Seconds that the oldest has waited for this leader. }
            failures: { type: array, items: { type: string }, description: Errors of the last calls. }
        traffic: { $ref: "#/components/schemas/TrafficLimits" }
        cold: { $ref: "#/components/schemas/Cold" }
        faulty_buckets: { type: array, items: { type: string }, description: Buckets with a stored setting that cannot be applied. }
        failing_mirrors: { type: array, items: { type: string }, description: Mirrors with a problem. }
        partial_mirrors: { type: integer, description: The number of mirrors that lack a part of their source. }
        crowded_mirrors: { type: array, items: { type: string }, description: Mirrors whose dropped pieces keep current content out. }
        failing_lists: { type: array, items: { type: string }, description: Published lists that cannot be kept current. }
        volunteer: { type: boolean, description: The peer's settings name a source to mirror. }
        unmet:
          type: array
          description: Names of the peers whose IPFS nodes are out of reach of its own.
          items: { type: string }
        public:
          type: object
          description: Its place in the public IPFS network. Absent outside of it.
          required: [known]
          additionalProperties: false
          properties:
            known: { type: integer, description: Outside nodes that it can ask for content; 0 while none is connected. }
            waiting: { type: integer, description: "Pins, trees of files and unpinned blocks that it has yet to announce." }
            overdue: { type: integer, description: Pins that it has failed to announce in time. }
            unpublished: { type: integer, description: Names whose current version no outside node has stored. Only the leader counts them. }
            check:
              type: object
              description: Its latest search for a sample of the content, as a stranger.
              required: [at, checked]
              additionalProperties: false
              properties:
                at: { type: string, format: date-time }
                checked: { type: integer, description: The size of the sample. }
                failure: { type: string, description: The kind of content that failed and the reason. }
        gateway:
          type: string
          description: URL of its gateway. The host is 0.0.0.0 if it listens on all addresses.
        error: { type: string, description: Reason why the peer does not answer. }
        seen: { type: string, format: date-time, description: Time of its last answer; absent if there was none. }
        behind: { type: integer, description: Log entries that another peer has applied and this one has not. }
        waiting: { type: string, description: Reason why it has no vote although it has caught up. }
    Usage:
      type: object
      description: Use of a quota.
      required: [pins, bytes]
      additionalProperties: false
      properties:
        pins: { type: integer }
        bytes: { type: integer }
    Scopes:
      type: array
      items: { type: string, pattern: "^(read|pin|add|admin|publish:[a-z0-9-]+)$" }
    Wish:
      type: object
      description: A credential to create or change.
      additionalProperties: false
      properties:
        name: { type: string }
        password: { type: string, description: Password of a user., minLength: 12, maxLength: 72 }
        scopes: { $ref: "#/components/schemas/Scopes" }
        expires: { type: string, format: date-time, nullable: true }
        expire_in: { type: string, description: "A duration such as 720h, instead of `expires`." }
        for: { type: string, description: Name or ID of the account that it acts for. A new name makes an account. }
        max_pins: { type: integer, minimum: 1, nullable: true, description: The maximum number of the account's pins. }
        max_bytes: { type: integer, minimum: 1, nullable: true, description: The maximum total size of the account's pins. }
        files: { type: boolean, description: "A token may change the shared `ipfs files`, and publish under the shared key `self`." }
        kind: { type: string, enum: [private, on-ipfs], description: The kind of the buckets that an S3 key creates. }
        objects_only: { type: boolean, description: "An S3 key may not create, change or delete buckets, or lift locks." }
        no_delete: { type: boolean, description: An S3 key may not delete objects either. }
    Credential:
      type: object
      required: [name, scopes, created, created_by]
      additionalProperties: false
      properties:
        id: { type: string, description: ID of a token. }
        name: { type: string }
        scopes: { $ref: "#/components/schemas/Scopes" }
        created: { type: string, format: date-time }
        created_by: { type: string }
        expires: { type: string, format: date-time }
        parent: { type: string, description: Credential that the token came from. }
        account: { type: string, description: ID of the account that it acts for. }
        max_pins: { type: integer }
        max_bytes: { type: integer }
        used: { $ref: "#/components/schemas/Usage" }
        token: { type: string, description: "Secret of a token, only when it is created." }
        bucket: { type: string, description: The only bucket that an S3 key may use. }
        kind: { type: string, enum: [private, on-ipfs], description: The kind of the buckets that an S3 key creates. }
        default_kind: { type: string, description: "For a new S3 key, the kind of new buckets unless the key has one." }
        objects_only: { type: boolean }
        no_delete: { type: boolean }
        no_files: { type: boolean, description: "The token may not change the shared `ipfs files`, or publish under the shared key `self`." }
        secret: { type: string, description: The secret of a new S3 key. }
        endpoint: { type: string, description: The URL at which to use a new S3 key. }
        region: { type: string, description: The region in which to use a new S3 key. }
    GatewayKey:
      type: object
      required: [name, created, created_by]
      additionalProperties: false
      properties:
        name: { type: string }
        created: { type: string, format: date-time }
        created_by: { type: string }
        key: { type: string, description: "The secret, only in the answer that creates it." }
    S3Wish:
      type: object
      description: Also takes the fields of Wish. By default the key has the scopes add and pin, and acts for the caller's account.
      properties:
        bucket: { type: string }
        id: { type: string, description: An access key to import. }
        secret: { type: string, description: Its secret. }
    Bucket:
      type: object
      required: [name, account, created]
      additionalProperties: false
      properties:
        name: { type: string }
        account: { type: string }
        created: { type: string, format: date-time }
        versioning: { type: string, enum: [Enabled, Suspended] }
        kind: { type: string, enum: [private, on-ipfs] }
        unchosen: { type: boolean, description: It is on IPFS because nobody has chosen its kind. }
        omitted: { type: string, description: The key of one of the hidden objects that its website leaves out. }
        uncollected: { type: boolean, description: "It has become private, and the gateway serves its old blocks until POST /ipfs/gc succeeds on all members." }
        changing:
          type: object
          description: Set while some objects or earlier versions are not of its kind yet.
          required: [versions, bytes, done_versions, done_bytes]
          properties:
            versions: { type: integer }
            bytes: { type: integer }
            done_versions: { type: integer }
            done_bytes: { type: integer }
            problem: { type: string, description: Why a version could not be rewritten. The cluster keeps trying. }
        readers:
          type: array
          description: Who can read the objects. The owner is always listed.
          items:
            type: object
            required: [who]
            additionalProperties: false
            properties:
              who: { type: string, enum: [everybody, accounts, owner], description: Everybody needs no key. Accounts are some or all other accounts. }
              through: { type: string, enum: [website, ipfs, acl, policy], description: Absent for the owner. }
              keys: { type: array, items: { type: string }, description: "Patterns of the keys that a policy opens, such as public/*. Absent: all objects." }
              limited: { type: boolean, description: Conditions or denials in the policy may refuse some of these reads. }
        copies: { $ref: "#/components/schemas/CopyRange" }
        website: { type: string, description: IPNS name of the published name that follows it. }
        problem: { type: string, description: Why the last change was not published. }
        faults: { type: array, items: { type: string }, description: Stored settings that cannot be applied. }
        objects: { type: integer }
        bytes: { type: integer }
        cid: { type: string, description: The CID of the folder that a snapshot has pinned. }
    Account:
      type: object
      required: [id, name]
      additionalProperties: false
      properties:
        id: { type: string }
        name: { type: string }
        credentials: { type: array, items: { type: string } }
        max_pins: { type: integer }
        max_bytes: { type: integer }
        used: { $ref: "#/components/schemas/Usage" }
    AccountUsage:
      type: object
      required: [id, name, pins, bytes, unmeasured, file_bytes]
      additionalProperties: false
      properties:
        id: { type: string }
        name: { type: string }
        pins: { type: integer, description: "Includes the pins of pinning requests, names, objects and mirrors." }
        bytes: { type: integer, description: The approximate size of one copy of the measured pins. }
        unmeasured: { type: integer, description: The number of pins of unknown size. }
        file_bytes: { type: integer, description: "The approximate size of the account's `ipfs files`." }
        files_unmeasured: { type: boolean, description: The size of the files is unknown. }
    Given:
      type: object
      required: [from, to, moved]
      properties:
        from: { type: string }
        to: { type: string }
        moved: { type: object, description: The number of moved resources of each kind., additionalProperties: { type: integer } }
    Tenants:
      type: object
      required: ["on"]
      properties:
        "on": { type: boolean }
        peers: { type: array, description: The peers with the setting access.tenants., items: { type: string } }
    Self:
      type: object
      required: [kind, scopes]
      additionalProperties: false
      properties:
        kind: { type: string, enum: [token, user, oidc, settings, kubo, certificate, anybody] }
        id: { type: string }
        name: { type: string }
        account: { type: string, description: ID of the caller's account. }
        scopes: { $ref: "#/components/schemas/Scopes" }
        expires: { type: string, format: date-time }
        max_pins: { type: integer }
        max_bytes: { type: integer }
        used: { $ref: "#/components/schemas/Usage" }
