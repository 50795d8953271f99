package console

import (
	"time"

	"netbank/frontend/ops/internal/api"
)

var noticeFields = []field{
	{name: "notice-en", kind: fieldText},
	{name: "notice-zh", kind: fieldText},
	{name: "for", kind: fieldSelect, choices: durationsOfADay, initial: "1h"},
}

// planPublishNotice leaves the preview to the route, which quotes both texts.
func planPublishNotice(in *actionInput) (*actionPlan, *api.Problem) {
	lasts, _ := time.ParseDuration(in.Get("for")) // it is one of the choices
	request := api.WaitingNoticeRequest{English: in.Get("notice-en"), Chinese: in.Get("notice-zh"), ForSeconds: int64(lasts / time.Second)}
	return &actionPlan{
		path:    "/api/v1/notice",
		command: []string{"notice", "publish", "--en=" + request.English, "--zh=" + request.Chinese, "--for", in.Get("for")},
		body: func(reason string) any {
			sent := request
			sent.Reason = reason
			return sent
		},
	}, nil
}
