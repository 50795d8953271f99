package postgres

import (
	"context"
	"fmt"
)

// HistoryRowsMax bounds the rows of AddHistory.
const HistoryRowsMax = 10_000_000

// history has a rule like those against fraud: a debit far above all earlier amounts fails. No index helps it.
const history = `
CREATE TABLE history AS SELECT (n::bigint * 7919) %% 100000000 AS amount_minor FROM generate_series(1, %d) n;
ANALYZE history;
CREATE FUNCTION compare_with_history() RETURNS trigger LANGUAGE plpgsql
SET search_path FROM CURRENT SET max_parallel_workers_per_gather = 0 SET jit = off AS $$
BEGIN
    IF NEW.amount_minor > (SELECT avg(amount_minor) * 1000000 FROM history) THEN
        RAISE 'the amount is unusual';
    END IF;
    RETURN NEW;
END $$;
CREATE TRIGGER compare_with_history BEFORE INSERT ON payments
    FOR EACH ROW WHEN (NEW.state = 'debited') EXECUTE FUNCTION compare_with_history();`

// AddHistory makes each debit of the running private server in dir read a table with so many rows. A small machine can
// then offer the core many times the load that it bears.
func AddHistory(ctx context.Context, dir string, rows int) error {
	if rows < 1 || rows > HistoryRowsMax {
		return fmt.Errorf("%w: a history of %d rows; 1 to %d are possible", ErrConfig, rows, HistoryRowsMax)
	}
	home, err := openHome(dir)
	if err != nil {
		return err
	}
	defer home.Close()
	l, err := connect(ctx, socketURL(home))
	if err != nil {
		return err
	}
	defer l.close()
	if _, err := l.pool.Exec(ctx, fmt.Sprintf(history, rows)); err != nil {
		return fmt.Errorf("postgres: adding the history: %w", err)
	}
	return nil
}
