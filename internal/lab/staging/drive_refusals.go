package staging

import (
	"context"
	"fmt"
	"time"

	"netbank/cluster"
	"netbank/frontend/report"
)

// refusalsDelay is the time in which every node has committed the refusals that it has counted.
const refusalsDelay = 2 * cluster.RefusalsEvery

// refusalCounter counts the requests for new payments that the bank refuses to the run's partner. They leave no payment in the
// journal, so they are read from the partner's monthly reports.
type refusalCounter struct {
	staging *staging
	first   report.Month // that of the start
	earlier int          // refusals of that month before the start
}

func countRefusalsFromNow(ctx context.Context, s *staging) (*refusalCounter, error) {
	index, err := fetch[report.Index](ctx, s, "reports")
	if err != nil {
		return nil, fmt.Errorf("counting refusals: %w", err)
	}
	c := &refusalCounter{staging: s}
	if len(index.Months) > 0 {
		c.first = index.Months[0]
	}
	c.earlier, err = c.count(ctx)
	return c, err
}

// count returns the number of refusals since the start.
func (c *refusalCounter) count(ctx context.Context) (int, error) {
	time.Sleep(refusalsDelay)
	index, err := fetch[report.Index](ctx, c.staging, "reports")
	if err != nil {
		return 0, fmt.Errorf("counting refusals: %w", err)
	}
	total := 0
	for _, month := range index.Months {
		if month < c.first {
			continue
		}
		monthly, err := fetch[report.Report](ctx, c.staging, fmt.Sprintf("reports/%v?partner=%d", month, c.staging.partnerID))
		if err != nil {
			return 0, fmt.Errorf("counting refusals: %w", err)
		}
		total += int(monthly.Refusals.NotCreated)
	}
	return total - c.earlier, nil
}
