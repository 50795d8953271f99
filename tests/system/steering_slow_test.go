//go:build !race && slow

package system

import (
	"testing"
	"time"
)

func TestSteering_APlatformWithMandatesHearsThatThePagesAreFull(t *testing.T) {
	t.Parallel()
	compareSales(t, twofoldSale{lasts: 45 * time.Second, lifetime: time.Minute, mandateEvery: 7})
}
