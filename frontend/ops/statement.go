package ops

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strconv"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/internal/statement"
	"netbank/frontend/ops/internal/api"
)

// HeaderStatementStatus says whether a statement is open, final or incomplete.
const HeaderStatementStatus = statement.HeaderStatus

// statement streams a day's statement. If it fails after the status has been sent, it cuts the connection, so that the receiver
// notices.
func (p *port) statement(w http.ResponseWriter, r *http.Request) {
	format := statement.Format(cmp.Or(r.URL.Query().Get("format"), string(statement.JSON)))
	s, err := p.openStatement(r, format)
	if err != nil {
		failWith(w, p.statementProblem(err))
		return
	}
	defer s.Close()
	w.Header().Set("Content-Type", format.MediaType())
	w.Header().Set("Content-Disposition", `attachment; filename="`+s.FileName()+`"`)
	w.Header().Set(HeaderStatementStatus, s.Status())
	if _, err := io.Copy(newDeadlineWriter(w), s); err != nil {
		p.Logger.Warn("ops: a statement has broken off", "file", s.FileName(), "error", err)
		panic(http.ErrAbortHandler)
	}
}

func (p *port) openStatement(r *http.Request, format statement.Format) (*statement.Statement, error) {
	switch {
	case format.MediaType() == "":
		return nil, api.Invalid("problem.statement-format", "value", api.Quote(string(format)))
	case p.Statements == nil:
		return nil, statement.ErrNotBegun
	}
	partner := journal.WholeBank
	if query := r.URL.Query(); query.Has("partner") {
		id, err := strconv.ParseUint(query.Get("partner"), 10, 32)
		if err != nil {
			return nil, api.Invalid("problem.report-partner", "value", api.Quote(query.Get("partner")))
		}
		partner = journal.PartnerID(id)
		if _, known := p.Bank.Partner(partner); !known || partner == journal.WholeBank {
			return nil, api.NotFound("problem.statement-partner", "n", id)
		}
	}
	return p.statements.Open(partner, r.PathValue("date"), format, r.URL.Query().Get("currency"))
}

func (p *port) statementProblem(err error) error {
	switch said := phrase.Of(err).Args; {
	case errors.Is(err, statement.ErrDate), errors.Is(err, statement.ErrAccount):
		return api.ProblemOf(http.StatusBadRequest, "invalid", said["error"], said["remedy"])
	case errors.Is(err, statement.ErrPeriod):
		return api.ProblemOf(http.StatusNotFound, "not-found", said["error"], said["remedy"])
	case errors.Is(err, statement.ErrNotBegun):
		return unavailable(err, phrase.New("remedy.repeat"))
	case errors.Is(err, cluster.ErrWorker):
		return p.noJournal("subject.statement")
	case errors.Is(err, statement.ErrStreams), errors.Is(err, cluster.ErrUnavailable), errors.Is(err, cluster.ErrClosed):
		return readFailed(err)
	}
	return err
}
