package api

import "time"

// WaitingNotice is the answer of GET /api/v1/notice: what waiting customers read now. It is empty if there is no notice.
type WaitingNotice struct {
	English string    `json:"en,omitempty"`
	Chinese string    `json:"zh,omitempty"`
	End     time.Time `json:"end,omitzero"`
	Plan    string    `json:"plan,omitempty"` // the plan that it is part of; missing: an operator has published it
}

// WaitingNoticeRequest is the body of POST /api/v1/notice.
type WaitingNoticeRequest struct {
	English    string `json:"en"`
	Chinese    string `json:"zh"`
	ForSeconds int64  `json:"forSeconds"`
	Reason     string `json:"reason"`
}
