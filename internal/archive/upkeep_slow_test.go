//go:build slow

package archive

import "testing"

func TestGrowthFollowsTheChangesAndNotTheCustomers(t *testing.T) {
	t.Parallel()
	for changes, want := range map[uint64]int{5: 0, 80: 2} {
		small, snapshots := growthInADay(t, 1000, changes, 10)
		if large, _ := growthInADay(t, 10_000, changes, 10); large > 2*small || snapshots != want {
			t.Errorf("it grows by %d and by %d bytes; the small bank writes %d snapshots, want %d", small, large, snapshots, want)
		}
	}
	if _, snapshots := growthInADay(t, 10_000, 5, 0); snapshots != 4 {
		t.Errorf("without the setting, a day has %d snapshots", snapshots)
	}
}
