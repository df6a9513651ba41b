package s3

import "testing"

// TestAPI runs the tests of the protocol on one peer. Each has a bucket with its name.
func TestAPI(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	for name, test := range map[string]func(caller){
		"objects":            testObjects,
		"conditional-reads":  testConditionalReads,
		"conditional-writes": testConditionalWrites,
		"ranges":             testRanges,
		"copies":             testCopies,
		"checksums":          testChecksums,
		"deletions":          testDeletions,
		"refusals":           testRefusals,
		"lists":              testLists,
		"pages":              testPages,
		"versions":           testVersions,
		"tags":               testTags,
		"locks":              testLocks,
		"multipart":          testMultipart,
		"bad-completions":    testBadCompletions,
		"part-checksums":     testPartChecksums,
		"upload-lists":       testUploadLists,
		"buckets":            testBuckets,
		"lifecycle":          testLifecycle,
		"transition-minimum": testTransitionMinimum,
		"cors":               testCORS,
		"website":            testWebsite,
		"website-settings":   testWebsiteSettings,
		"limited-keys":       testLimitedKeys,
		"application-keys":   testApplicationKeys,
		"key-terms":          testKeyOptions,
		"share-content":      testShareContent,
		"share-ends":         testShareEnds,
		"share-refusals":     testShareRefusals,
		"policies":           testPolicies,
		"version-policies":   testVersionPolicies,
		"faulty-policy":      testFaultyPolicy,
		"grants":             testGrants,
		"grantees":           testGrantees,
		"signature-v2":       testSignatureV2,
		"signing-keys":       testSigningKeys,
		"links":              testLinks,
		"forms":              testForms,
		"regions":            testRegions,
		"chosen-region":      testChosenRegion,
		"cluster-origins":    testClusterOrigins,
		"proxies":            testProxies,
		"carriers":           testCarriers,
		"link-parameters":    testLinkParameters,
		"form-fields":        testFormFields,
		"absent-settings":    testAbsentSettings,
		"lifted-retention":   testLiftedRetention,
		"roots":              testRoots,
		"extensions":         testExtensionsOfMinIO,
		"policy-forms":       testPolicyForms,
		"export":             testExport,
		"encryption":         testEncryption,
		"encrypted-uploads":  testEncryptedUploads,
		"copies-across":      testCopiesAcrossKinds,
		"access-block":       testAccessBlock,
		"private-acl":        testPrivateACL,
		"readers":            testReaders,
		"host-capitals":      testHostWithCapitals,
		"part-quota":         testPartsAndMaxPins,
		"part-quota-races":   testCompletionsAtOnce,
		"own-cid":            testOwnCid,
		"link-targets":       testLinkTargets,
		"retention-race":     testRetentionRace,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(caller{server: s, t: t, key: s.ann}.withNewBucket(name))
		})
	}
}
