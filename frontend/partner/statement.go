package partner

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"netbank/frontend/internal/statement"
)

const pathStatement = "/v1/statements/{date}"

// Bounds of statements.
const (
	// statementsPerSecondMax is how many statements a partner may ask one node for in a second.
	statementsPerSecondMax = 5
	// statementStallTimeout is how long a partner may read nothing of a statement. The whole of it may take any time.
	statementStallTimeout = 30 * time.Second
)

// The problems of statements.
var (
	problemStatementFormat = problemNotAcceptable.withDetail("Accept: ask for application/json, text/csv or application/xml (camt.053)")
	problemStreams         = problemQuota.withDetail(statement.ErrStreams.Error())
	problemNoJournal       = unavailable(CodeCapacity, "the bank cannot read its statements now")
)

// warningUnknownFormat is a Warning header (RFC 7234, section 5.5).
const warningUnknownFormat = `299 - "format: is unknown and was ignored; use json, csv, camt.053 or camt.053-booked"`

// statement streams the caller's own statement of a day. No parameter names a partner.
func (a *API) statement(ctx *fasthttp.RequestCtx, p *partner) {
	date, _ := ctx.UserValue("date").(string)
	format, ok := chooseStatementFormat(ctx)
	if !ok {
		a.problem(ctx, problemStatementFormat)
		return
	}
	s, err := a.statements.Open(p.id, date, format, string(ctx.QueryArgs().Peek("currency")))
	switch {
	case errors.Is(err, statement.ErrDate), errors.Is(err, statement.ErrAccount):
		a.problemDetail(ctx, problemFormat, err.Error())
	case errors.Is(err, statement.ErrPeriod):
		a.problemDetail(ctx, problemPeriod, err.Error())
	case errors.Is(err, statement.ErrStreams):
		policy := `"statement-streams";q=` + strconv.Itoa(statement.StreamsMax) + `;qu="concurrent-requests"`
		a.refuse(ctx, problemStreams, policy, "statement-streams", capacityWait)
	case err != nil:
		a.refuseBusy(ctx, problemNoJournal, capacityWait)
	default:
		header := &ctx.Response.Header
		header.Set(fasthttp.HeaderVary, fasthttp.HeaderAccept)
		header.Set(fasthttp.HeaderContentDisposition, `attachment; filename="`+s.FileName()+`"`)
		header.Set(statement.HeaderStatus, s.Status())
		ctx.SetContentType(format.MediaType())
		ctx.SetBodyStream(&statementBody{s, ctx.Conn(), a.logger.With("partner", p.id, "date", date)}, -1)
	}
}

// chooseStatementFormat returns the format that the query names, or else the one that Accept prefers. An unknown name gets a
// warning instead of a refusal, as openapi.yaml promises.
func chooseStatementFormat(ctx *fasthttp.RequestCtx) (statement.Format, bool) {
	name := string(ctx.QueryArgs().Peek("format"))
	if format, ok := parseStatementFormat(name); ok {
		return format, true
	}
	if name != "" {
		ctx.Response.Header.Set(fasthttp.HeaderWarning, warningUnknownFormat)
	}
	return preferred(acceptOf(ctx), statement.JSON, statement.CSV, statement.Camt)
}

// parseStatementFormat ignores letter case and separators, so that CAMT053 is not taken for an unknown name.
func parseStatementFormat(name string) (statement.Format, bool) {
	switch strings.NewReplacer(".", "", "-", "", "_", "", " ", "").Replace(strings.ToLower(name)) {
	case "json":
		return statement.JSON, true
	case "csv":
		return statement.CSV, true
	case "camt053", "xml":
		return statement.Camt, true
	case "camt053booked":
		return statement.Booked, true
	}
	return "", false
}

// statementBody is read and closed by the server. After an error, the server closes the connection without the last chunk, so
// that the client sees that something is missing.
type statementBody struct {
	io.ReadCloser
	conn   net.Conn
	logger *slog.Logger
}

func (b *statementBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if err != nil && err != io.EOF {
		b.logger.Warn("partner: a statement has broken off", "error", err)
	}
	_ = b.conn.SetWriteDeadline(time.Now().Add(statementStallTimeout)) // if the connection is closed, the write fails
	return n, err
}
