package pinlist

// shape is a list with its expected result, in the form of summary.
type shape struct{ list, want string }

// In lists and results, @a, @b and @c stand for CIDs. @old is a peer ID that looks like one.
const (
	clusterJSON = `{
    "replication_factor_min": 2,
    "replication_factor_max": 3,
    "name": "x",
    "mode": "direct",
    "shard_size": 0,
    "user_allocations": null,
    "expire_at": "2090-01-02T03:04:05Z",
    "metadata": {
        "k": "v"
    },
    "pin_update": null,
    "origins": [],
    "cid": "@a",
    "type": "pin",
    "allocations": [
        "@old"
    ],
    "max_depth": 0,
    "reference": null,
    "timestamp": "2024-05-06T07:08:09Z"
}
`
	clusterWant = "@a x direct copies=2-3 ends=2090 from=2024 k=v"
	clusterText = "@a | x | y | PIN-DIRECT | Repl. Factor: 2--3 | Allocations: [@old @old] | Direct " +
		"| Metadata: yes | Exp: 2090-01-02 03:04:05 | Added: 2024-05-06 07:08:09\n" +
		"@b |  | META-PIN | Repl. Factor: -1 | Allocations: [everywhere] | Direct | Metadata: no " +
		"| Exp: ∞ | Added: unknown\n" +
		"@c | s | SHARD-PIN | Repl. Factor: -1 | Allocations: [everywhere] | Recursive-1\n"
	ownHeader = "CID   NAME   MODE       COPIES  PINNED  EXPIRES\n"
)

// ofPrograms has the output of kubo, IPFS Cluster, this program, and the programs of services.
func ofPrograms() map[string]shape {
	return map[string]shape{
		"ipfs pin ls": {"@a recursive my #1\n@b direct \n@c indirect through @a\n",
			"@a my #1|@b direct|note: skipped 1 item of the type indirect"},
		"ipfs pin ls, JSON": {`{"Keys":{"@a":{"Type":"direct","Name":"x"},"@b":{"Type":"indirect"},` +
			`"@c":{}}}`, "@a x direct|@c|note: skipped 1 item of the type indirect"},
		"ipfs pin ls, stream": {`{"Cid":"@a","Name":"x","Type":"direct"}` + "\n" +
			`{"Cid":"@b","Type":"indirect through @a"}`, "@a x direct|note: first is line 2"},
		"Infura's manual": {`{"PinLsList":{"Keys":{"@a":{"Type":"recursive"}}}}`, "@a"},
		"ipfs pin remote ls": {"@a\tpinned\tx\\\\y\n@b\tfailed\t\n@c   queued  z",
			`@a x\y|@b|@c z|note: the content of 2 items may be missing`},
		"ipfs pin remote ls, JSON": {`{"Status":"pinned","Cid":"@a","Name":"x"}`, "@a x"},
		"ipfs add":                 {"added @a my x.car\nadded @b @c\nadded @c", "@a my x.car|@b @c|@c"},
		"ipfs add, JSON": {`{"Name":"x","Hash":"@a","Size":"7","Mode":"0644"}`,
			"@a x|note: list: Size, Mode"},
		"ipfs pin add": {"pinned @a recursively\npinned @b directly\nunpinned @c",
			"@a|@b direct|note: deleted or unpinned"},
		"ipfs pin add, JSON": {`{"Pins":["@a","@b"]}`, "@a|@b"},

		"cluster pin ls": {clusterText, "@a x | y direct copies=2-3 ends=2090 from=2024|@b copies=all|" +
			"note: 1 item of the type shard|note: leaves out the metadata|note: taken as UTC"},
		"cluster pin ls, JSON": {clusterJSON + clusterJSON, clusterWant + "|" + clusterWant},
		"cluster shards": {`[{"cid":"@a","type":"meta-pin","mode":"direct"},{"cid":{"/":"@b"},` +
			`"type":"clusterdag-pin"}]`, "@a|note: of the type shard"},
		"cluster status": {"@a | x:\n    > @old : PINNED | 2024\n    > b   : PIN_ERROR: no\n" +
			"@b:\n    > a : REMOTE\n@c:\n    > a : UNPINNED\n    > b : REMOTE",
			"@a x|@b|note: skipped 1 item that the owner|note: no modes"},
		"cluster status, no name": {"@a:\n    > a : PINNED", "@a|note: no modes"},
		"cluster status, JSON": {`{"cid":"@a","name":"x","peer_map":{"@old":{"status":"pinned"}}}` +
			`{"cid":"@b","peer_map":{"@old":{"status":"unpinned"}}}`,
			"@a x|note: skipped 1 item that the owner|note: no modes"},
		"cluster peers ls": {"@old | a | Sees 2 other peers", "fault: needs a header"},
		"cluster peers ls, JSON": {"{\n\"id\": \"@old\",\n\"cluster_peers\": [\n\"@old\"\n]\n}",
			"fault: no field cid"},

		"underlay pin ls": {ownHeader + "@a  x  y  direct  2-3  2s ago  never\n" +
			"@b  -  recursive  all  3d ago  never\n@c  z  recursive  2  1s ago  in 3d",
			"@a x  y direct copies=2-3|@b copies=all|fault: is rounded|note: list: PINNED"},
		"underlay pin ls, grep": {"@a  x     direct     2    2s ago  never", "@a x direct copies=2"},
		"underlay pin ls --status": {"CID        NAME  HELD  PEERS   ERROR\n" +
			"@a  é  y  3/3   pinned\n@b        3/3   pinned\n@c  a long name  3/3   pinned",
			"@a é  y|@b|@c a long name|note: list: HELD, PEERS"},

		"w3 ls --shards": {"@a\n└─┬ shards\n  ├── @car\n  └── @car\n\n@b\n└── shards\n",
			"@a|@b|note: skipped 2 items of the type shard"},
		"w3 ls --json": {`{"root":{"/":"@a"},"shards":[{"/":"@car"}]}`, "@a|note: list: shards"},
		"w3 list": {"  Content ID   Name\n⁂ @a  x y\n⁂ @b  z\n  2 items – 14B stored \n",
			"@a x y|@b z"},
		"w3 list, cut": {"⁂ @a  x\n  2 items – 14B stored \n", "@a x|error: only 1 of 2"},
		"w3 list --json": {`{"name":"x","cid":"@a","created":"2021-07-26T16:30:26.99Z",` +
			`"pins":[{"status":"Pinned","peerId":"@old"}],"deals":[]}`, "@a x from=2021|note: list: pins"},
	}
}

// ofServices has the saved responses of services.
func ofServices() map[string]shape {
	const request = `{"requestid":"1","status":"pinned","created":"2022-06-28T10:33:01Z",` +
		`"pin":{"cid":"@a","name":"x","meta":{"k":"v"}},"delegates":[]}`
	return map[string]shape{
		"pinning service": {`{"count":1,"results":[` + request + `]}`,
			"@a x from=2022 k=v|note: list: requestid"},
		"one page": {`{"results":[{"pin":{"cid":"@a"}}],"count":2}`, "@a|error: only 1 of 2"},
		"two pages": {`{"count":2,"results":[{"pin":{"cid":"@a"}}]}` +
			`{"count":1,"results":[{"pin":{"cid":"@b"}}]}{"count":0,"results":[]}`, "@a|@b"},
		"pages in an array": {`[{"rows":[{"cid":"@a"}]},{"rows":[{"cid":"@b"}]}]`, "@a|@b"},
		"Pinata v1": {`{"count":2,"rows":[{"ipfs_pin_hash":"@a","date_pinned":"2023-04-05T06:07:08Z",` +
			`"date_unpinned":null,"metadata":{"name":"x","keyvalues":{"k":12345678901234567890}}},` +
			`{"ipfs_pin_hash":"@b","date_unpinned":"2023-05-01T00:00:00Z","metadata":{"name":"old"}}]}`,
			"@a x from=2023 k=12345678901234567890|note: deleted or unpinned; the first is item 2 (old)"},
		"Pinata v1 as a table": {"ipfs_pin_hash,metadata.name,date_unpinned\n@a,x,\n@b,y,null\n" +
			"@c,z,5/1/23 0:00", "@a x|@b y|note: skipped 1 item that the owner had deleted"},
		"Pinata v3": {`{"data":{"files":[{"id":"1","name":"x","cid":"@a","group_id":null,` +
			`"keyvalues":{"k":"v"},"created_at":"2024-08-27T14:57:51.48Z"}],"next_page_token":"t"}}`,
			"@a x from=2024 k=v|error: value in data.next_page_token"},
		"Pinata v3, all pages": {`{"data":{"files":[{"cid":"@a"}],"next_page_token":"t"}}` +
			`{"data":{"files":[],"next_page_token":null}}`, "@a"},
		"Pinata v3, pending": {`[{"name":null,"cid":"pending"}]`, "fault: not computed the CID yet"},
		"Pinata upload":      {`{"data":{"name":"x","cid":"@a"}}`, "@a x"},
		"nft.storage": {`{"ok":true,"value":[{"cid":"@a","type":"image/png","name":"x","files":[],` +
			`"parts":["@car"],"pin":{"cid":"@a","status":"pinned","meta":{"k":"v"}}}]}`,
			"@a x k=v|note: list: parts, type"},
		"nft.storage tokens": {"tokenID, cid\n0, @a", "@a|note: list: tokenID"},
		"Lighthouse": {`{"fileList":[{"fileName":"x","cid":"@a","createdAt":1691087810426}],` +
			`"totalFiles":1}`, "@a x from=2023"},
		"Lighthouse, one page": {`{"data":{"fileList":[{"cid":"@a"}],"totalFiles":2000}}`,
			"@a|error: only 1 of 2000"},
		"Fleek": {`[{"key":"x","hash":"@a","bucket":"b"}]`, "@a x|note: list: bucket"},
		"QuickNode": {`{"data":[{"cid":"@a","name":"x","status":"pinned"}],"totalItems":1,` +
			`"totalPages":1}`, "@a x"},
		"Blockfrost": {`[{"ipfs_hash":"@a","time_pinned":1615551024,"state":"pinned"},` +
			`{"ipfs_hash":"@b","state":"gc"}]`, "@a from=2021|note: deleted"},
		"an error":    {`{"error":{"reason":"EXPIRED","details":[]}}`, "fault: its fields are: error"},
		"two arrays":  {`{"kept":[{"cid":"@a"}],"removed":[{"cid":"@b"}]}`, "error: both kept and"},
		"other links": {`{"rows":[{"cid":"@a"}],"links":[{"url":"https://example.org"}]}`, "@a"},
	}
}

// ofPeople has lists that were typed, or saved from a spreadsheet.
func ofPeople() map[string]shape {
	return map[string]shape{
		"comments":  {"# mine\n@a # first\n\n @b #second\n@c x  # y", "@a|@b|@c x"},
		"names":     {"@a my x\n@b\ty.car\n@a, z # c\n@b | w", "@a my x|@b y.car|@a z|@b w"},
		"bullets":   {"- @a\n* @b x\n12. @c", "@a|@b x|@c"},
		"hash sign": {"@a Punk #1\n@b #2\n@c failed test", "@a Punk #1|@b #2|@c failed test"},
		"addresses": {"https://@a.ipfs.example.org/\nhttps://example.org/ipfs/@b?filename=x,y.car\n" +
			"ipfs://@c x", "@a|@b|@c x"},
		"paths":        {"ipfs://@a/metadata.json", "fault: list the CID alone"},
		"CAR files":    {"/my x.car\nhttp://h/y.car?s=1", "car=/my x.car|car=http://h/y.car?s=1"},
		"fenced":       {"```\n@a\n```", "@a"},
		"fenced array": {"# mine\n```json\n [\"@a\"]\n```\n", "@a"},
		"arrays":       {`[{"cid":"@a","name":2024}]` + "\n[\"@b\"]", "@a 2024|@b"},
		"escapes":      {`[{"name":"\"},:\\","c\u0069d":"@a"}]`, `@a "},:\`},
		"mixed":        {`{"cid":"@a"}` + "\n@b\n" + `{"cid":"@c","copies":"2.0"}`, "@a|@b|@c copies=2"},

		"table":       {"Name,CID\n\"x, y\",@a\n,@b\nName,CID\nz,@c", "@a x, y|@b|@c z"},
		"spreadsheet": {"IPFS Hash;File Name;Size\n@a;x;3", "@a x|note: list: Size"},
		"title": {"sep=;\n// a\nMy pins\n\nName;CID\n;\nx;@a",
			"@a x|note: 1 line of text above the header; the header is line 5"},
		"tabs":     {"\tname\tcid\n0\t\t@a", "@a|note: a column without a label"},
		"Markdown": {"| name | cid |\n|---|:-:|\n| x \\| y | `@a` |", "@a x | y"},
		"URL column": {"Name,URL\nx,https://h.example/ipfs/@a\ny,http://h/y.car",
			"@a x|car=http://h/y.car y"},
		"disabled row": {"cid,name\n# @a,x\n@b,y", "@b y"},
		"statuses":     {"@a pinned\n@b unpinned", "@a|note: deleted or unpinned"},
		"database": {"cid,expires_at,is_deleted\n@a,NULL,NaT\n@b,\\N,\\N\n@c,,true",
			"@a|@b|note: deleted or unpinned"},
		"line breaks": {"name,cid\n\"x\n\n# y\",@a\nz,@b", "@a x\n\n# y|@b z"},
		"options": {"cid,Mode,Copies,Expires At,Metadata,Status\n" +
			`@a,direct,2-3,2090-01-02,"{""k"":""v""}",pinned` + "\n@b,,,never,,\n@c,,,,,Deleted",
			"@a direct copies=2-3 ends=2090 k=v|@b|note: deleted"},
	}
}

// mistakes has lists that must be refused with their cause.
func mistakes() map[string]shape {
	return map[string]shape{
		"no CID":       {"a slip\nsee @a", "fault: \"a slip\" is not a CID|fault: needs a header"},
		"several CIDs": {"@a @b\n@a,@b", "fault: several CIDs|fault: several CIDs"},
		"no header":    {"@a,x\nx;@a\n@a\t3\tx", "fault: a header|fault: a header|fault: a header"},
		"more columns": {"@a, x, 3\n@a ; x ; 3", "fault: a header|fault: a header"},
		"aligned":      {"@a  x  0/3  pin_error\n@b my  x", "fault: a header|@b my  x"},
		"peer IDs":     {"@key\n@new", "fault: is a peer ID|fault: is not a CID"},
		"a shard":      {"@car", "fault: hash of a CAR file"},

		"two columns":  {"cid,name,CID\n@a,x,@b", `error: two columns "CID"`},
		"two in one":   {"cid\n@a @b", "fault: is not a CID"},
		"empty cell":   {"name,cid\nx,", "fault: has no CID"},
		"open quote":   {"name,cid\n\"z,@a\ny,@b", "fault: quote|@b y"},
		"comment row":  {"name,cid\n#1,@a\n\"#2\",@a\n# x, y", "fault: like a comment|@a #2"},
		"more cells":   {"cid,name\n@a,x, y\n@b,z,", "fault: more cells|@b z"},
		"local expiry": {"cid,expires\n@a,01/02/2090\n@b,47000", "fault: day or the month|fault: format"},
		"local date":   {"cid,created\n@a,01/02/2020", "@a|note: day or the month"},

		"bad options": {`{"cid":"@a","replication_factor_min":"two"}{"cid":"@a","mode":"x"}` +
			`{"cid":"@a","origins":"x"}`, "fault: whole number|fault: neither|fault: list in brackets"},
		"mistyped key": {`{"cdi":"@a","origins":[]}`, "fault: no field cid"},
		"no object":    {`["@a", 7, "@b"]`, "@a|fault: must be a CID in quotes|@b"},
		"broken lines": {"{\"cid\":“a”}\n{\"cid\":\"@a\"\n{\"cid\":\"@a\",}\n{\"cid\":\"@b\"}",
			"fault: column 8 has a typographic quote|fault: incomplete|fault: check the commas|@b"},
		"cut array":     {`["@a"`, "@a|error: bracket of its array"},
		"no comma":      {"[\n\"@a\"\n\"@b\"]", "@a|error: comma is missing before line 3"},
		"single quotes": {"# a\n[\n\"@a\",\n{\n'cid':'b'}\n]\n", "@a|error: line 5 has the character '"},
		"cut object":    {clusterJSON + clusterJSON[:400], clusterWant + "|error: breaks off in line"},
		"cut beginning": {clusterJSON[2:], "error: line 1 is a part of indented JSON"},
		"text before":   {"My pins\n" + clusterJSON, "error: line 2 is a part of indented JSON"},
		"comma inside":  {"{\n\"name\": \"x\"\n\"cid\": \"@a\"\n}", "error: breaks off in line 2"},
	}
}
