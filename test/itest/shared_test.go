package itest

import (
	"testing"
)

// sharedTest is a test that needs no cluster of its own. It uses content and credentials of its own
// and ignores all others, so that it passes alone and in any order. A test that needs an empty
// cluster is the first of its table, and one that stops a peer or changes a setting is the last.
// Background work of earlier tests may still run, so a test that compares the state of the whole
// cluster first waits for it.
type sharedTest struct {
	name string
	run  func(*testing.T, *Cluster)
}

// share runs tests on one cluster, one after the other. The invariants are checked after each.
func share(t *testing.T, tests []sharedTest) {
	t.Parallel()
	runShared(t, Start(t), tests)
}

func runShared(t *testing.T, c *Cluster, tests []sharedTest) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			own := *c
			own.t = t
			test.run(t, &own)
			own.checkInvariants()
		})
	}
}

func TestPinsOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"Bulk", testBulk},
		{"BulkAnswersAtOnce", testBulkAnswersAtOnce},
		{"LongBulkThroughBalancer", testLongBulkThroughBalancer},
		{"RepinReplacesFields", testRepinReplacesFields},
		{"ReplicationFactor", testReplicationFactor},
		{"ListsHaveWhatOthersHold", testListsHaveWhatOthersHold},
		{"ImportOfStockExport", testImportOfStockExport},
		{"ImportOfAPartialCAR", testImportOfAPartialCAR},
		{"PinnedNodeAboveABlockElsewhere", testPinnedNodeAboveABlockElsewhere},
		{"PinAddShowsProgress", testPinAddShowsProgress},
		{"RequestsBesidePins", testRequestsBesidePins},
		{"ManyRequestsForOneCid", testManyRequestsForOneCid},
		{"RequestRightAfterUnpin", testRequestRightAfterUnpin},
	})
}

func TestAddsAndReadsOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"UnpinnedContentOfAnotherPeer", testUnpinnedContentOfAnotherPeer}, // first
		{"WriteHereReadThere", testWriteHereReadThere},
		{"UnpinnedBlocksAreThoseOfTheCluster", testUnpinnedBlocksAreThoseOfTheCluster},
		{"AnswersDoNotDependOnThePeer", testAnswersDoNotDependOnThePeer},
		{"AddOfManyFilesThroughBalancer", testAddOfManyFilesThroughBalancer},
		{"AddOfManyFilesThroughEndpoint", testAddOfManyFilesThroughEndpoint},
		{"EndpointKeepsTheChecks", testEndpointKeepsTheChecks},
		{"AddNamesItsPins", testAddNamesItsPins},
		{"ChosenNameWins", testChosenNameWins},
		{"LateFailures", testLateFailures},
		{"ReadsOfADamagedFile", testReadsOfADamagedFile},
		{"TreeThroughStockClients", testTreeThroughStockClients},
		{"CollectionsDuringUploads", testCollectionsDuringUploads},
		{"RESTAddOfShards", testRESTAddOfShards},
		{"ShardThroughAnotherPeer", testShardThroughAnotherPeer},
		{"LargeBlocks", testLargeBlocks},
		{"LargestBlockInFiles", testLargestBlockInFiles},
		{"GatewayStreamsFromAnotherPeer", testGatewayStreamsFromAnotherPeer},
	})
}

func TestFilesAndNamesOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"FilesThroughBalancer", testFilesThroughBalancer},
		{"FilesAreOneFileSystem", testFilesAreOneFileSystem},
		{"RandomWritesToFiles", testRandomWritesToFiles},
		{"CopyOfAbsentContentDelaysNoChange", testCopyOfAbsentContentDelaysNoChange},
		{"ReadOfAbsentContentDelaysNobody", testReadOfAbsentContentDelaysNobody},
		{"KeysThroughTheBalancer", testKeysThroughTheBalancer},
		{"PublishThroughTheBalancer", testPublishThroughTheBalancer},
		{"StoredRecordsApplyAtOnce", testStoredRecordsApplyAtOnce},
		{"PublishPins", testPublishPins},
		{"LoopsShowSignsOfLife", testLoopsShowSignsOfLife},
		{"LongListOfManyFiles", testLongListOfManyFiles},
		{"OnlyMeNeedsASignIn", testOnlyMeNeedsASignIn},
	})
}

func TestCommandLineOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"CommandLineEvents", testCommandLineEvents}, // first
		{"CommandLineExitCodes", testCommandLineExitCodes},
		{"CommandLineCompletion", testCommandLineCompletion},
		{"CommandLineAtATerminal", testCommandLineAtATerminal},
		{"MistypedSubcommand", testMistypedSubcommand},
		{"WrongAPI", testWrongAPI},
		{"PublishAsksFirst", testPublishAsksFirst},
		{"ContentInAllForms", testContentInAllForms},
		{"TimesInAllForms", testTimesInAllForms},
		{"UnusableSettings", testUnusableSettings},
		{"BadStarts", testBadStarts},
		{"WaysToUpload", testWaysToUpload},
		{"MirrorCommands", testMirrorCommands},
		{"LeadByCommand", testLeadByCommand},
	})
}

func TestStatusAndCopiesOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"StatusShowsProgress", testStatusShowsProgress},                 // first; it leaves no pin
		{"ListingsBySelection", testListingsBySelection},                 // needs an empty pinset too
		{"ChangeOfCopiesIsShownAtOnce", testChangeOfCopiesIsShownAtOnce}, // ends with the default
		{"DrainCountsAtOnce", testDrainCountsAtOnce},                     // last
	})
}

func TestCollectionsOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"CollectionsUnderLoad", testCollectionsUnderLoad}, // first
		{"CollectionWhilePeersFetch", testCollectionWhilePeersFetch},
		// The last one kills a peer.
		{"CollectionFollowsAnUnpinThroughAnotherPeer", testCollectionFollowsAnUnpinThroughAnotherPeer},
	})
}

func TestRequestsOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
		{"PinRemoteOfKubo", testPinRemoteOfKubo}, // first
		{"BadRequests", testBadRequests},
		{"LimitsOfInputs", testLimitsOfInputs},
		{"UploadLinkWorksOnce", testUploadLinkWorksOnce},
		{"APeerIsAddressedThroughTheBalancer", testAPeerIsAddressedThroughTheBalancer}, // last
	})
}
