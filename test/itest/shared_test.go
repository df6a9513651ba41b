package itest

import (
	"testing"
)

// sharedTest is a test that needs only a cluster with the default settings. It stops no peer and
// changes no setting or credential. It uses content of its own and ignores all other content, so
// that it passes alone and in any order.
type sharedTest struct {
	name string
	run  func(*testing.T, *Cluster)
}

// share runs tests on one cluster, one after the other. The invariants are checked after each.
func share(t *testing.T, tests []sharedTest) {
	t.Parallel()
	c := Start(t)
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
		{"WriteHereReadThere", testWriteHereReadThere},
		{"UnpinnedBlocksAreThoseOfTheCluster", testUnpinnedBlocksAreThoseOfTheCluster},
		{"AnswersDoNotDependOnThePeer", testAnswersDoNotDependOnThePeer},
		{"AddOfManyFilesThroughBalancer", testAddOfManyFilesThroughBalancer},
		{"AddOfManyFilesThroughEndpoint", testAddOfManyFilesThroughEndpoint},
		{"EndpointKeepsTheChecks", testEndpointKeepsTheChecks},
		{"AddNamesItsPins", testAddNamesItsPins},
		{"ChosenNameWins", testChosenNameWins},
		{"LateFailures", testLateFailures},
		{"TreeThroughStockClients", testTreeThroughStockClients},
		{"CollectionsDuringUploads", testCollectionsDuringUploads},
		{"RESTAddOfShards", testRESTAddOfShards},
		{"ShardThroughAnotherPeer", testShardThroughAnotherPeer},
		{"LargeBlocks", testLargeBlocks},
		{"LargestBlockInFiles", testLargestBlockInFiles},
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
	})
}

func TestCommandLineOnASharedCluster(t *testing.T) {
	share(t, []sharedTest{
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
		{"MirrorCommands", testMirrorCommands},
		{"LeadByCommand", testLeadByCommand},
	})
}
