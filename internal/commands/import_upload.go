package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"netbank/frontend/ops"
	"netbank/frontend/record"
	"netbank/internal/cli"
	"netbank/internal/exit"
)

// upload sends the records, and shows what the node tells meanwhile. It may take any time, as long as the node tells
// something now and then.
func (i *importCommand) upload(path string, dry bool, batch *record.Batch, p *progress) (ops.Imported, error) {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	interrupted := ctx
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	silence := time.AfterFunc(importTimeout, giveUp)
	defer silence.Stop()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got1xxResponse: func(_ int, header textproto.MIMEHeader) error {
		silence.Reset(importTimeout)
		imported, _ := strconv.Atoi(header.Get(ops.HeaderImported))
		failed, _ := strconv.Atoi(header.Get(ops.HeaderFailed))
		p.show(time.Now(), imported, failed)
		return nil
	}})
	p.begin(time.Now())
	result, err := i.sendRecords(ctx, path, batch)
	done := p.end()
	switch {
	case interrupted.Err() != nil && err != nil:
		err = &exit.Error{Code: cli.ExitFailure, Err: errors.New("interrupted")}
	case ctx.Err() != nil && err != nil:
		err = &exit.Error{Code: exitUnreachable, Err: fmt.Errorf("the node has sent nothing for %v; look at its log", importTimeout)}
	case cli.Code(err) != exitUnreachable || done == 0: // the node has answered, or was never reached
		return result, err
	}
	if dry {
		return result, &exit.Error{Code: cli.Code(err), Err: fmt.Errorf("%w; nothing was changed", err)}
	}
	return result, &exit.Error{Code: cli.Code(err), Err: fmt.Errorf("%w; at least %d%s lines were imported. Repeat the command: importing a line twice does no harm", err, done, p.totalText())}
}

// importAnswerBytesMax has room for the longest errors, in which JSON may take six bytes for a character.
const importAnswerBytesMax = (2*ops.ImportErrorsMax + ops.ImportWarningsMax) * ops.ImportErrorRunesMax * 7

// sendRecords posts the records as JSON lines, and returns the node's result also if it has rejected some.
func (i *importCommand) sendRecords(ctx context.Context, path string, batch *record.Batch) (result ops.Imported, err error) {
	body, to := io.Pipe()
	written := make(chan struct{})
	defer func() { body.Close(); <-written }()
	go func() {
		defer close(written)
		lines := bufio.NewWriterSize(to, 256<<10)
		err := batch.Each(func(_ record.Place, json []byte) error {
			_, err := lines.Write(append(json, '\n'))
			return err
		})
		to.CloseWithError(errors.Join(err, lines.Flush()))
	}()
	resp, err := i.send(ctx, http.MethodPost, path, body)
	if err != nil {
		return result, err
	}
	text, err := answerOf(resp, importAnswerBytesMax)
	if err != nil {
		return result, err
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusUnprocessableEntity {
		return result, refusalOf(resp.StatusCode, text)
	}
	return result, decodeAnswer(text, &result)
}

// inFile adds to faults what the node has said about lines of the upload, at their places in the file. The node has counted
// more than it has listed if there are very many.
func inFile(faults *record.Faults, batch *record.Batch, texts []string, count int) error {
	faults.Count += count - len(texts)
	if len(texts) == 0 {
		return nil
	}
	byLine := map[int][]string{}
	for _, text := range texts {
		number, what, _ := strings.Cut(strings.TrimPrefix(text, "line "), ": ")
		line, _ := strconv.Atoi(number)
		line = max(1, min(line, batch.Count)) // an upload that broke is reported after its last line
		byLine[line] = append(byLine[line], what)
	}
	line := 0
	return batch.Each(func(at record.Place, _ []byte) error {
		line++
		for _, what := range byLine[line] {
			faults.Add(at, errors.New(what))
		}
		return nil
	})
}
