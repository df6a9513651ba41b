package itest

import "testing"

func TestCredentialsOnASharedCluster(t *testing.T) {
	t.Parallel()
	runShared(t, startWithAdmin(t, ""), []sharedTest{
		{"QuotaOfWhatIsFetched", testQuotaOfWhatIsFetched}, // first
		{"QuotaOnEveryWayToPin", testQuotaOnEveryWayToPin},
		{"SharedFilesNeedTheFlag", testSharedFilesNeedTheFlag}, // before anybody publishes self
		{"NewUserWithAnOldName", testNewUserWithAnOldName},
		{"OwnersOfNames", testOwnersOfNames},
		{"AddsLeaveOtherPinsAlone", testAddsLeaveOtherPinsAlone},
		{"PinsOfSeveralOwners", testPinsOfSeveralOwners},
		{"StreamsEndWithTheirCredential", testStreamsEndWithTheirCredential},
		{"StockClientsWithCredentials", testStockClientsWithCredentials}, // last
	})
}
