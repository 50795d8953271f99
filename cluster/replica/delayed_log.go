package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// delayedLog implements Config.SyncDelay. An append syncs once; a term or a vote syncs twice.
type delayedLog struct {
	diskLog
	delay func() time.Duration
}

func (d delayedLog) StoreLogs(entries []*raft.Log) error {
	time.Sleep(d.delay())
	return d.diskLog.StoreLogs(entries)
}

func (d delayedLog) Set(key, value []byte) error {
	time.Sleep(2 * d.delay())
	return d.diskLog.Set(key, value)
}

func (d delayedLog) SetUint64(key []byte, value uint64) error {
	time.Sleep(2 * d.delay())
	return d.diskLog.SetUint64(key, value)
}
