-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE TYPE public.procrastinate_job_event_type AS ENUM (
    'deferred',
    'started',
    'deferred_for_retry',
    'failed',
    'succeeded',
    'cancelled',
    'abort_requested',
    'aborted',
    'scheduled',
    'retried'
);
CREATE TYPE public.procrastinate_job_status AS ENUM (
    'todo',
    'doing',
    'succeeded',
    'failed',
    'cancelled',
    'aborting',
    'aborted'
);
CREATE TYPE public.procrastinate_job_to_defer_v1 AS (
	queue_name character varying,
	task_name character varying,
	priority integer,
	lock text,
	queueing_lock text,
	args jsonb,
	scheduled_at timestamp with time zone
);
CREATE FUNCTION public.audit_archive_is_next() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
DECLARE wrong boolean;
BEGIN
  EXECUTE format('SELECT $1.from_seq <> 1 + COALESCE((SELECT MAX(a.to_seq) FROM %I.%I a), 0) OR $1.to_seq < $1.from_seq OR $1.first_prev <> COALESCE((SELECT a.last_hash FROM %I.%I a ORDER BY a.to_seq DESC LIMIT 1), ''0000000000000000000000000000000000000000000000000000000000000000'') OR NOT EXISTS (SELECT 1 FROM %I.%I e WHERE e.chain = 1 AND e.seq = $1.to_seq AND e.hash = $1.last_hash AND e.at_us = $1.last_us) OR NOT EXISTS (SELECT 1 FROM %I.%I c WHERE c.size = $1.to_seq AND c.root = $1.root AND c.head_hash = $1.last_hash) OR NOT EXISTS (SELECT 1 FROM %I.%I c WHERE c.size > $1.to_seq)', TG_TABLE_SCHEMA, 'audit_archive', TG_TABLE_SCHEMA, 'audit_archive', TG_TABLE_SCHEMA, 'audit_event', TG_TABLE_SCHEMA, 'audit_checkpoint', TG_TABLE_SCHEMA, 'audit_checkpoint')
    INTO wrong USING NEW;
  IF wrong THEN
    RAISE EXCEPTION 'audit_archive: not the next one';
  END IF;
  RETURN NEW;
END
$_$;
CREATE FUNCTION public.audit_blob_is_erased() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
  IF (NEW.digest, NEW.size, NEW.request_id) IS DISTINCT FROM (OLD.digest, OLD.size, OLD.request_id)
      OR NEW.salt IS NOT NULL OR NEW.content IS NOT NULL OR OLD.erased_us IS NOT NULL OR NEW.erased_us IS NULL THEN
    RAISE EXCEPTION 'audit_blob: it can only be erased';
  END IF;
  RETURN NEW;
END
$$;
CREATE FUNCTION public.audit_checkpoint_is_next() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
DECLARE wrong boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %I.audit_checkpoint c WHERE c.number >= $1 OR c.size > $2 OR c.at_us > $3)'
    ' OR NOT EXISTS (SELECT 1 FROM %I.audit_event e WHERE e.chain = 1 AND e.seq = $2 AND e.hash = $4)',
    TG_TABLE_SCHEMA, TG_TABLE_SCHEMA)
    INTO wrong USING NEW.number, NEW.size, NEW.at_us, NEW.head_hash;
  IF wrong THEN
    RAISE EXCEPTION 'audit_checkpoint: not the next one';
  END IF;
  RETURN NEW;
END
$_$;
CREATE FUNCTION public.audit_event_is_archived() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
DECLARE archived boolean;
BEGIN
  EXECUTE format('SELECT EXISTS (SELECT 1 FROM %I.audit_archive a WHERE $1 = 1 AND $2 BETWEEN a.from_seq AND a.to_seq)',
    TG_TABLE_SCHEMA)
    INTO archived USING OLD.chain, OLD.seq;
  IF NOT archived THEN
    RAISE EXCEPTION 'audit_event is append-only';
  END IF;
  RETURN OLD;
END
$_$;
CREATE FUNCTION public.audit_event_is_next() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
  IF NOT EXISTS (SELECT 1 FROM audit_head h WHERE h.chain = NEW.chain AND h.seq + 1 = NEW.seq
      AND h.hash = NEW.prev_hash AND h.at_us <= NEW.at_us) THEN
    RAISE EXCEPTION 'audit_event: not the next link';
  END IF;
  IF NEW.hash <> encode(sha256('\x7076652d61756469742f3100'::bytea || decode(NEW.prev_hash, 'hex')
      || sha256(convert_to(NEW.body, 'UTF8'))), 'hex') THEN
    RAISE EXCEPTION 'audit_event: the hash is not that of the body';
  END IF;
  RETURN NEW;
END
$$;
CREATE FUNCTION public.audit_head_follows() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'public', 'pg_temp'
    AS $$
BEGIN
  IF NEW.chain <> OLD.chain OR NEW.seq <> OLD.seq + 1 OR NOT EXISTS (SELECT 1 FROM audit_event e
      WHERE e.chain = NEW.chain AND e.seq = NEW.seq AND e.hash = NEW.hash AND e.at_us = NEW.at_us) THEN
    RAISE EXCEPTION 'audit_head: must follow audit_event';
  END IF;
  RETURN NEW;
END
$$;
CREATE FUNCTION public.audit_refuse() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN RAISE EXCEPTION '% is append-only', TG_TABLE_NAME; END $$;
CREATE FUNCTION public.procrastinate_cancel_job_v1(job_id bigint, abort boolean, delete_job boolean) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE
    _job_id bigint;
BEGIN
    IF delete_job THEN
        DELETE FROM procrastinate_jobs
        WHERE id = job_id AND status = 'todo'
        RETURNING id INTO _job_id;
    END IF;
    IF _job_id IS NULL THEN
        IF abort THEN
            UPDATE procrastinate_jobs
            SET abort_requested = true,
                status = CASE status
                    WHEN 'todo' THEN 'cancelled'::procrastinate_job_status ELSE status
                END
            WHERE id = job_id AND status IN ('todo', 'doing')
            RETURNING id INTO _job_id;
        ELSE
            UPDATE procrastinate_jobs
            SET status = 'cancelled'::procrastinate_job_status
            WHERE id = job_id AND status = 'todo'
            RETURNING id INTO _job_id;
        END IF;
    END IF;
    RETURN _job_id;
END;
$$;
CREATE FUNCTION public.procrastinate_defer_jobs_v1(jobs public.procrastinate_job_to_defer_v1[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
DECLARE
    job_ids bigint[];
BEGIN
    WITH inserted_jobs AS (
        INSERT INTO procrastinate_jobs (queue_name, task_name, priority, lock, queueing_lock, args, scheduled_at)
        SELECT (job).queue_name,
               (job).task_name,
               (job).priority,
               (job).lock,
               (job).queueing_lock,
               (job).args,
               (job).scheduled_at
        FROM unnest(jobs) AS job
        RETURNING id
    )
    SELECT array_agg(id) FROM inserted_jobs INTO job_ids;

    RETURN job_ids;
END;
$$;
CREATE FUNCTION public.procrastinate_defer_periodic_job_v2(_queue_name character varying, _lock character varying, _queueing_lock character varying, _task_name character varying, _priority integer, _periodic_id character varying, _defer_timestamp bigint, _args jsonb) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE
	_job_id bigint;
	_defer_id bigint;
BEGIN
    INSERT
        INTO procrastinate_periodic_defers (task_name, periodic_id, defer_timestamp)
        VALUES (_task_name, _periodic_id, _defer_timestamp)
        ON CONFLICT DO NOTHING
        RETURNING id into _defer_id;

    IF _defer_id IS NULL THEN
        RETURN NULL;
    END IF;

    UPDATE procrastinate_periodic_defers
        SET job_id = (
            SELECT COALESCE((
                SELECT unnest(procrastinate_defer_jobs_v1(
                    ARRAY[
                        ROW(
                            _queue_name,
                            _task_name,
                            _priority,
                            _lock,
                            _queueing_lock,
                            _args,
                            NULL::timestamptz
                        )
                    ]::procrastinate_job_to_defer_v1[]
                ))
            ), NULL)
        )
        WHERE id = _defer_id
        RETURNING job_id INTO _job_id;

    DELETE
        FROM procrastinate_periodic_defers
        USING (
            SELECT id
            FROM procrastinate_periodic_defers
            WHERE procrastinate_periodic_defers.task_name = _task_name
            AND procrastinate_periodic_defers.periodic_id = _periodic_id
            AND procrastinate_periodic_defers.defer_timestamp < _defer_timestamp
            ORDER BY id
            FOR UPDATE
        ) to_delete
        WHERE procrastinate_periodic_defers.id = to_delete.id;

    RETURN _job_id;
END;
$$;


SET default_tablespace = '';

SET default_table_access_method = heap;
CREATE TABLE public.procrastinate_jobs (
    id bigint NOT NULL,
    queue_name character varying(128) NOT NULL,
    task_name character varying(128) NOT NULL,
    priority integer DEFAULT 0 NOT NULL,
    lock text,
    queueing_lock text,
    args jsonb DEFAULT '{}'::jsonb NOT NULL,
    status public.procrastinate_job_status DEFAULT 'todo'::public.procrastinate_job_status NOT NULL,
    scheduled_at timestamp with time zone,
    attempts integer DEFAULT 0 NOT NULL,
    abort_requested boolean DEFAULT false NOT NULL,
    worker_id bigint,
    CONSTRAINT check_not_todo_abort_requested CHECK ((NOT ((status = 'todo'::public.procrastinate_job_status) AND (abort_requested = true))))
);
CREATE FUNCTION public.procrastinate_fetch_job_v2(target_queue_names character varying[], p_worker_id bigint) RETURNS public.procrastinate_jobs
    LANGUAGE plpgsql
    AS $$
DECLARE
	found_jobs procrastinate_jobs;
BEGIN
    WITH candidate AS (
        SELECT jobs.*
            FROM procrastinate_jobs AS jobs
            WHERE
                -- reject the job if its lock has earlier or higher priority jobs
                NOT EXISTS (
                    SELECT 1
                        FROM procrastinate_jobs AS other_jobs
                        WHERE
                            jobs.lock IS NOT NULL
                            AND other_jobs.lock = jobs.lock
                            AND (
                                -- job with same lock is already running
                                other_jobs.status = 'doing'
                                OR
                                -- job with same lock is waiting and has higher priority (or same priority but was queued first)
                                (
                                    other_jobs.status = 'todo'
                                    AND (
                                        other_jobs.priority > jobs.priority
                                        OR (
                                        other_jobs.priority = jobs.priority
                                        AND other_jobs.id < jobs.id
                                        )
                                    )
                                )
                            )
                )
                AND jobs.status = 'todo'
                AND (target_queue_names IS NULL OR jobs.queue_name = ANY( target_queue_names ))
                AND (jobs.scheduled_at IS NULL OR jobs.scheduled_at <= now())
            ORDER BY jobs.priority DESC, jobs.id ASC LIMIT 1
            FOR UPDATE OF jobs SKIP LOCKED
    )
    UPDATE procrastinate_jobs
        SET status = 'doing', worker_id = p_worker_id
        FROM candidate
        WHERE procrastinate_jobs.id = candidate.id
        RETURNING procrastinate_jobs.* INTO found_jobs;

 RETURN found_jobs;
END;
$$;
CREATE FUNCTION public.procrastinate_finish_job_v1(job_id bigint, end_status public.procrastinate_job_status, delete_job boolean) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    _job_id bigint;
BEGIN
    IF end_status NOT IN ('succeeded', 'failed', 'aborted') THEN
        RAISE 'End status should be either "succeeded", "failed" or "aborted" (job id: %)', job_id;
    END IF;
    IF delete_job THEN
        DELETE FROM procrastinate_jobs
        WHERE id = job_id AND status IN ('todo', 'doing')
        RETURNING id INTO _job_id;
    ELSE
        UPDATE procrastinate_jobs
        SET status = end_status,
            abort_requested = false,
            attempts = CASE status
                WHEN 'doing' THEN attempts + 1 ELSE attempts
            END
        WHERE id = job_id AND status IN ('todo', 'doing')
        RETURNING id INTO _job_id;
    END IF;
    IF _job_id IS NULL THEN
        RAISE 'Job was not found or not in "doing" or "todo" status (job id: %)', job_id;
    END IF;
END;
$$;
CREATE FUNCTION public.procrastinate_notify_queue_abort_job_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
DECLARE
    payload TEXT;
BEGIN
    SELECT json_build_object('type', 'abort_job_requested', 'job_id', NEW.id)::text INTO payload;
	PERFORM pg_notify('procrastinate_queue_v1#' || NEW.queue_name, payload);
	PERFORM pg_notify('procrastinate_any_queue_v1', payload);
	RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_notify_queue_job_inserted_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
DECLARE
    payload TEXT;
BEGIN
    SELECT json_build_object('type', 'job_inserted', 'job_id', NEW.id)::text INTO payload;
	PERFORM pg_notify('procrastinate_queue_v1#' || NEW.queue_name, payload);
	PERFORM pg_notify('procrastinate_any_queue_v1', payload);
	RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_prune_stalled_workers_v1(seconds_since_heartbeat double precision) RETURNS TABLE(worker_id bigint)
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN QUERY
    DELETE FROM procrastinate_workers
    WHERE last_heartbeat < NOW() - (seconds_since_heartbeat || 'SECOND')::INTERVAL
    RETURNING procrastinate_workers.id;
END;
$$;
CREATE FUNCTION public.procrastinate_register_worker_v1() RETURNS TABLE(worker_id bigint)
    LANGUAGE plpgsql
    AS $$
BEGIN
    RETURN QUERY
    INSERT INTO procrastinate_workers DEFAULT VALUES
    RETURNING procrastinate_workers.id;
END;
$$;
CREATE FUNCTION public.procrastinate_retry_job_v1(job_id bigint, retry_at timestamp with time zone, new_priority integer, new_queue_name character varying, new_lock character varying) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    _job_id bigint;
    _abort_requested boolean;
BEGIN
    SELECT abort_requested FROM procrastinate_jobs
    WHERE id = job_id AND status = 'doing'
    FOR UPDATE
    INTO _abort_requested;
    IF _abort_requested THEN
        UPDATE procrastinate_jobs
        SET status = 'failed'::procrastinate_job_status
        WHERE id = job_id AND status = 'doing'
        RETURNING id INTO _job_id;
    ELSE
        UPDATE procrastinate_jobs
        SET status = 'todo'::procrastinate_job_status,
            attempts = attempts + 1,
            scheduled_at = retry_at,
            priority = COALESCE(new_priority, priority),
            queue_name = COALESCE(new_queue_name, queue_name),
            lock = COALESCE(new_lock, lock)
        WHERE id = job_id AND status = 'doing'
        RETURNING id INTO _job_id;
    END IF;

    IF _job_id IS NULL THEN
        RAISE 'Job was not found or not in "doing" status (job id: %)', job_id;
    END IF;
END;
$$;
CREATE FUNCTION public.procrastinate_retry_job_v2(job_id bigint, retry_at timestamp with time zone, new_priority integer, new_queue_name character varying, new_lock character varying) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    _job_id bigint;
    _abort_requested boolean;
    _current_status procrastinate_job_status;
BEGIN
    SELECT status, abort_requested FROM procrastinate_jobs
    WHERE id = job_id AND status IN ('doing', 'failed')
    FOR UPDATE
    INTO _current_status, _abort_requested;
    IF _current_status = 'doing' AND _abort_requested THEN
        UPDATE procrastinate_jobs
        SET status = 'failed'::procrastinate_job_status
        WHERE id = job_id AND status = 'doing'
        RETURNING id INTO _job_id;
    ELSE
        UPDATE procrastinate_jobs
        SET status = 'todo'::procrastinate_job_status,
            attempts = attempts + 1,
            scheduled_at = retry_at,
            priority = COALESCE(new_priority, priority),
            queue_name = COALESCE(new_queue_name, queue_name),
            lock = COALESCE(new_lock, lock)
        WHERE id = job_id AND status IN ('doing', 'failed')
        RETURNING id INTO _job_id;
    END IF;

    IF _job_id IS NULL THEN
        RAISE 'Job was not found or has an invalid status to retry (job id: %)', job_id;
    END IF;

END;
$$;
CREATE FUNCTION public.procrastinate_trigger_abort_requested_events_procedure_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO procrastinate_events(job_id, type)
        VALUES (NEW.id, 'abort_requested'::procrastinate_job_event_type);
    RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_trigger_function_scheduled_events_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO procrastinate_events(job_id, type, at)
        VALUES (NEW.id, 'scheduled'::procrastinate_job_event_type, NEW.scheduled_at);

	RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_trigger_function_status_events_insert_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    INSERT INTO procrastinate_events(job_id, type)
        VALUES (NEW.id, 'deferred'::procrastinate_job_event_type);
	RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_trigger_function_status_events_update_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    WITH t AS (
        SELECT CASE
            WHEN OLD.status = 'todo'::procrastinate_job_status
                AND NEW.status = 'doing'::procrastinate_job_status
                THEN 'started'::procrastinate_job_event_type
            WHEN OLD.status = 'doing'::procrastinate_job_status
                AND NEW.status = 'todo'::procrastinate_job_status
                THEN 'deferred_for_retry'::procrastinate_job_event_type
            WHEN OLD.status = 'doing'::procrastinate_job_status
                AND NEW.status = 'failed'::procrastinate_job_status
                THEN 'failed'::procrastinate_job_event_type
            WHEN OLD.status = 'doing'::procrastinate_job_status
                AND NEW.status = 'succeeded'::procrastinate_job_status
                THEN 'succeeded'::procrastinate_job_event_type
            WHEN OLD.status = 'todo'::procrastinate_job_status
                AND (
                    NEW.status = 'cancelled'::procrastinate_job_status
                    OR NEW.status = 'failed'::procrastinate_job_status
                    OR NEW.status = 'succeeded'::procrastinate_job_status
                )
                THEN 'cancelled'::procrastinate_job_event_type
            WHEN OLD.status = 'doing'::procrastinate_job_status
                AND NEW.status = 'aborted'::procrastinate_job_status
                THEN 'aborted'::procrastinate_job_event_type
            WHEN OLD.status = 'failed'::procrastinate_job_status
                AND NEW.status = 'todo'::procrastinate_job_status
                THEN 'retried'::procrastinate_job_event_type
            ELSE NULL
        END as event_type
    )
    INSERT INTO procrastinate_events(job_id, type)
        SELECT NEW.id, t.event_type
        FROM t
        WHERE t.event_type IS NOT NULL;
	RETURN NEW;
END;
$$;
CREATE FUNCTION public.procrastinate_unlink_periodic_defers_v1() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE procrastinate_periodic_defers
    SET job_id = NULL
    WHERE job_id = OLD.id;
    RETURN OLD;
END;
$$;
CREATE FUNCTION public.procrastinate_unregister_worker_v1(worker_id bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    DELETE FROM procrastinate_workers
    WHERE id = worker_id;
END;
$$;
CREATE FUNCTION public.procrastinate_update_heartbeat_v1(worker_id bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    UPDATE procrastinate_workers
    SET last_heartbeat = NOW()
    WHERE id = worker_id;
END;
$$;
CREATE FUNCTION public.request_bytes_stay() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
  IF (NEW.id, NEW.cluster, NEW.requester, NEW.person, NEW.name, NEW.plan_text, NEW.plan_hash, NEW.demand, NEW.reason, NEW.ticket, NEW.created_us, NEW.approve_by_us) IS DISTINCT FROM (OLD.id, OLD.cluster, OLD.requester, OLD.person, OLD.name, OLD.plan_text, OLD.plan_hash, OLD.demand, OLD.reason, OLD.ticket, OLD.created_us, OLD.approve_by_us) THEN
    RAISE EXCEPTION 'request: what was shown stays as it was';
  END IF;
  RETURN NEW;
END
$$;
CREATE TABLE public.alembic_version (
    version_num character varying(32) NOT NULL
);
CREATE TABLE public.audit_anchor (
    target character varying(16) NOT NULL,
    number bigint NOT NULL,
    attempts integer NOT NULL,
    due_us bigint NOT NULL,
    why text
);
CREATE TABLE public.audit_archive (
    to_seq bigint NOT NULL,
    from_seq bigint NOT NULL,
    first_prev character varying(64) NOT NULL,
    last_hash character varying(64) NOT NULL,
    last_us bigint NOT NULL,
    root character varying(64) NOT NULL,
    file_sha256 character varying(64) NOT NULL,
    location text NOT NULL,
    carried text NOT NULL
);
CREATE TABLE public.audit_blob (
    digest character varying(64) NOT NULL,
    request_id character varying(26) NOT NULL,
    size bigint NOT NULL,
    salt bytea,
    content bytea,
    erased_us bigint
);
CREATE TABLE public.audit_checkpoint (
    number bigint NOT NULL,
    deployment character varying(36) NOT NULL,
    size bigint NOT NULL,
    root character varying(64) NOT NULL,
    head_hash character varying(64) NOT NULL,
    at_us bigint NOT NULL,
    key_id character varying(16) NOT NULL,
    signature character varying(128) NOT NULL,
    frontier text NOT NULL
);
CREATE TABLE public.audit_event (
    chain integer NOT NULL,
    seq bigint NOT NULL,
    event_id character varying(36) NOT NULL,
    at_us bigint NOT NULL,
    kind character varying(32) NOT NULL,
    actor text NOT NULL,
    cluster character varying(64),
    action character varying(32),
    request_id character varying(26),
    outcome character varying(16),
    body text NOT NULL,
    prev_hash character varying(64) NOT NULL,
    hash character varying(64) NOT NULL
);
CREATE TABLE public.audit_head (
    chain integer NOT NULL,
    seq bigint NOT NULL,
    hash character varying(64) NOT NULL,
    at_us bigint NOT NULL
);
CREATE TABLE public.card (
    request_id character varying(20) NOT NULL,
    place text NOT NULL,
    channel text NOT NULL,
    ts text NOT NULL,
    drawn integer NOT NULL,
    drawn_us bigint NOT NULL,
    due_us bigint,
    attempts integer NOT NULL
);
CREATE TABLE public.draft (
    account text NOT NULL,
    about character varying(64) NOT NULL,
    text text NOT NULL,
    at_us bigint NOT NULL
);
CREATE TABLE public.feed (
    name character varying(64) NOT NULL,
    seq bigint NOT NULL,
    hash character varying(64) NOT NULL,
    kept_seq bigint NOT NULL,
    kept_hash character varying(64) NOT NULL
);
CREATE TABLE public.inbox (
    id bigint NOT NULL,
    dedupe_key text NOT NULL,
    asked text NOT NULL,
    at_us bigint NOT NULL,
    claimed_us bigint,
    done_us bigint,
    claimed_by character varying(32)
);
CREATE SEQUENCE public.inbox_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.inbox_id_seq OWNED BY public.inbox.id;
CREATE TABLE public.outbox (
    id bigint NOT NULL,
    way character varying(16) NOT NULL,
    "to" text NOT NULL,
    payload text NOT NULL,
    due_us bigint NOT NULL,
    attempts integer NOT NULL,
    lent_us bigint,
    done_us bigint,
    why text
);
CREATE SEQUENCE public.outbox_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.outbox_id_seq OWNED BY public.outbox.id;
CREATE TABLE public.procrastinate_events (
    id bigint NOT NULL,
    job_id bigint NOT NULL,
    type public.procrastinate_job_event_type,
    at timestamp with time zone DEFAULT now()
);
CREATE SEQUENCE public.procrastinate_events_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.procrastinate_events_id_seq OWNED BY public.procrastinate_events.id;
CREATE SEQUENCE public.procrastinate_jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.procrastinate_jobs_id_seq OWNED BY public.procrastinate_jobs.id;
CREATE TABLE public.procrastinate_periodic_defers (
    id bigint NOT NULL,
    task_name character varying(128) NOT NULL,
    defer_timestamp bigint,
    job_id bigint,
    periodic_id character varying(128) DEFAULT ''::character varying NOT NULL
);
CREATE SEQUENCE public.procrastinate_periodic_defers_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.procrastinate_periodic_defers_id_seq OWNED BY public.procrastinate_periodic_defers.id;
CREATE TABLE public.procrastinate_workers (
    id bigint NOT NULL,
    last_heartbeat timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE public.procrastinate_workers ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.procrastinate_workers_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.request (
    id character varying(20) NOT NULL,
    state character varying(16) NOT NULL,
    version integer NOT NULL,
    cluster character varying(64) NOT NULL,
    requester text NOT NULL,
    person text NOT NULL,
    name text NOT NULL,
    channel text NOT NULL,
    plan_text text NOT NULL,
    plan_hash character varying(64) NOT NULL,
    demand text NOT NULL,
    reason text NOT NULL,
    ticket text NOT NULL,
    created_us bigint NOT NULL,
    approve_by_us bigint NOT NULL,
    approved_us bigint,
    not_before_us bigint,
    execute_by_us bigint,
    ended_us bigint,
    fence integer NOT NULL,
    owner text NOT NULL,
    stop_by text NOT NULL,
    by_glass boolean NOT NULL,
    reviewed_by text NOT NULL,
    ended_by text NOT NULL,
    why text,
    did boolean,
    reminded integer NOT NULL,
    timer_us bigint,
    CONSTRAINT ck_request_state CHECK (((state)::text = ANY ((ARRAY['aborted'::character varying, 'approved'::character varying, 'cancelled'::character varying, 'denied'::character varying, 'expired'::character varying, 'failed'::character varying, 'indeterminate'::character varying, 'pending'::character varying, 'reconciled'::character varying, 'refused'::character varying, 'running'::character varying, 'succeeded'::character varying, 'superseded'::character varying])::text[])))
);
CREATE TABLE public.request_step (
    request_id character varying(20) NOT NULL,
    number integer NOT NULL,
    progress character varying(8) NOT NULL,
    fence integer NOT NULL,
    boot_id text NOT NULL,
    exit integer,
    said text NOT NULL,
    started_us bigint,
    finished_us bigint
);
CREATE TABLE public.request_vote (
    request_id character varying(20) NOT NULL,
    person text NOT NULL,
    number integer NOT NULL,
    verdict character varying(8) NOT NULL,
    account text NOT NULL,
    name text NOT NULL,
    plan_hash character varying(64) NOT NULL,
    at_us bigint NOT NULL,
    via character varying(16) NOT NULL,
    typed text NOT NULL,
    statement text NOT NULL,
    groups text NOT NULL
);
CREATE TABLE public.sight (
    cluster character varying(64) NOT NULL,
    looked_us bigint NOT NULL,
    lent_us bigint NOT NULL,
    seen text NOT NULL,
    memory text NOT NULL
);
ALTER TABLE ONLY public.inbox ALTER COLUMN id SET DEFAULT nextval('public.inbox_id_seq'::regclass);
ALTER TABLE ONLY public.outbox ALTER COLUMN id SET DEFAULT nextval('public.outbox_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_events ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_events_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_jobs ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_jobs_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_periodic_defers ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_periodic_defers_id_seq'::regclass);
INSERT INTO public.alembic_version VALUES ('0011');
INSERT INTO public.audit_anchor VALUES ('receipts', 41, 0, 0, NULL);
INSERT INTO public.audit_archive VALUES (18, 1, '0000000000000000000000000000000000000000000000000000000000000000', '36957bda14dc4066a37929ccf4eab5766f37e0ea8d876bf534e7da7f6aa8d48b', 4102488004172932, '3cbe4424e238c649ec7fc765926845637d0709f5c3af608f750b916120e7f615', '67c2b7faca57f01ba2f4aa60e0a51f6776b4a8ff9c77525118bb78ab66027ea4', 'audit-000000001-000000018.jsonl', '{"keys": ["359400daf4d5f25f301229f3c3768686d0f68a3fcbf5654f6349ba881613e07a"], "recovered": [], "requests": ["d73qatpcfw"], "deployment": "5c327889-c1f3-4805-a0b0-ca0559cd89fb", "stated": {"audit.every_min": "15", "audit.former_keys": "[]", "audit.key": "file:audit.key", "audit.reading.everybody": "clusters", "audit.reading.timezone": "UTC", "clusters.pve-new.channels": "[C0NEW]", "clusters.pve-new.default": "False", "clusters.pve-new.nodes": "[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 34513}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 40365}]", "clusters.pve-new.root_password": "file:root_password", "clusters.pve-prod.channels": "[C0OPS]", "clusters.pve-prod.default": "True", "clusters.pve-prod.nodes": "[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 44313}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 44051}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 43047}]", "clusters.pve-prod.qnetd.fingerprints": "[]", "clusters.pve-prod.qnetd.host": "127.0.0.1", "clusters.pve-prod.qnetd.name": "qnetd", "clusters.pve-prod.qnetd.port": "45315", "clusters.pve-prod.root_password": "file:root_password", "clusters.pve-prod.watch.every_s": "60", "clusters.pve-prod.watch.hours": "", "http.host": "127.0.0.1", "http.port": "0", "people.operator.accounts": "[T0LOCAL/U0CAROL]", "people.operator.logins": "[root]", "policy": "[]", "reminders.first_h": "8", "reminders.then_every_h": "24", "slack.app_token": "file:app_token", "slack.base_url": "http://127.0.0.1:43559/api/", "slack.bot_token": "file:bot_token", "slack.language": "en", "slack.signing_secret": "file:signing_secret", "slack.teams": "[]", "slack.transport": "socket", "ssh.connect_timeout_s": "5", "ssh.keepalive_s": "15", "ssh.key": "/proc/self/cwd/id_ed25519", "ssh.known_hosts": "/proc/self/cwd/known_hosts", "ssh.login_timeout_s": "10", "ssh.sudo": "False", "ssh.user": "root"}}');
INSERT INTO public.audit_blob VALUES ('100387c810eb2c15b3c51c06443f81841a3395a451bd79736567f424686e0971', 'd73qatpcfw', 0, '\x30e8efaa7d9b0fee8a0cbe7fc3e717b2', '\x', NULL);
INSERT INTO public.audit_blob VALUES ('dfeb8f2d9ad619c819607d273d387c0ff44ed620ab90787874d02b683d40ce66', 'czcsedb78e', 0, '\x268815f928ad180e931fec3e3b8cb280', '\x', NULL);
INSERT INTO public.audit_checkpoint VALUES (1, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 6, 'e751c7724428641ad78288fb88b2df3daef50dc3625aaa45e5c18aac83fae977', 'd35f3c97a5f03bdcacf9403bf07999abe1dcf9f45183abc16491bc16df39f670', 4102488000106697, 'ec857436f7b51600', 'c661b455704426da532f2b499335894e5bb5274064c20d51a7b0d647bc04cbdba05ac7e04fb59e95e9514c9b8e4ce7c1da98a52a7827b6f43c481e8f06b55c0b', '["3e79a966e146ebfbe7d3362d70304c1149c1ca9ddd04d90f2531a827d1dfa36d", "1efdd52ecb8aee11c9fc0c9c2ddd61b20e3cd49bdf57835f7b8af1bf923b09e5"]');
INSERT INTO public.audit_checkpoint VALUES (2, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 18, '3cbe4424e238c649ec7fc765926845637d0709f5c3af608f750b916120e7f615', '36957bda14dc4066a37929ccf4eab5766f37e0ea8d876bf534e7da7f6aa8d48b', 4102488004172932, 'ec857436f7b51600', '04ecf6848e3cc8897fb0f3925865b40ce2080c0b2d2d22a2cea51c60223659dfc1034059f0972b3ee78698f782b59f7265da106be2f3f8ea670875208fa95407', '["85af3c4b9f92a79b344741a41cdc4719298687e90a067717aed15a82b834523e", "78ba581d18363680e82686d72dd2a98895be1ac3429331f4046a18d38f8a53fc"]');
INSERT INTO public.audit_checkpoint VALUES (3, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 20, 'eae86912291997a14dd3eef86d9af4adaad436290939f3c9a95301b1e8adf2f9', 'c62b8bbf64da65a5c34f222cca76b386c1478a99533ee1d4f8f03ad05e0ca133', 4102488004609181, 'ec857436f7b51600', '0ad4769dd274f703d01f8622d1b365728b09370874d2d72e1af87bdbeacebf7155b5f622a9aed3bfdebaed746b02e32d591e2a6c3819e29d03e322e890a58a03', '["85af3c4b9f92a79b344741a41cdc4719298687e90a067717aed15a82b834523e", "22ca04a965fef7ddc7bf3bf898b8809117955d3e0156587aab0d912c55857089"]');
INSERT INTO public.audit_checkpoint VALUES (4, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 41, 'e1874c5e9043b44a69bdbe316dea74afa9903c8abaef261adc82bda3745c059b', '988b97b19292b18aff9e4270cab22a43f535980f55cf88624db0787fc1a11fb7', 4102488088820159, 'ec857436f7b51600', 'fa3ddfe160a0a079d9842a7153f708554a29789e73c15d74594b9f71369fa2f974dbe6b40e9afb191a91d15297fadec348036854c7a22986078c62f096599006', '["7820460ab2c973298f0651acf695f8dffc23e9fa1b02ebab748ddee68075f80f", "aad60d8b59844999c437c785bacc8f93d7d00d50d6fb4e33864dd4257246f391", "8e08351ef5b274427b7c79eb75409c80d1abbce34212ca22ee2ca5fcd314a7fc"]');
INSERT INTO public.audit_checkpoint VALUES (5, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 56, '3de50f1b900cf73a2041a85b7e4bb8ada36a196d09238497bae3d3f563c4e699', '00a5399679419c64da9367fc3d6dc6831e1dc1e9ee4c5a6ce823ccd02ab2b77f', 4102488154585787, 'ec857436f7b51600', '616f96af5210f789c5b5845e5ed3e40744cbf6d5c3fb8b7bbbed62be11cc620d5bc1ef6eebb87cb2d991083b47e0e8955078c2a8927b6192a6f759a3a6829600', '["7820460ab2c973298f0651acf695f8dffc23e9fa1b02ebab748ddee68075f80f", "3416eebed8298a7fac04580d15e8481568902f75fcd29ddb2dc6d2b37843ee75", "e76c7ebd5f5cd086e8a3f90fdfe4915c81f92b5378f41649bb94c8e796eaaf9f"]');
INSERT INTO public.audit_checkpoint VALUES (6, '5c327889-c1f3-4805-a0b0-ca0559cd89fb', 57, 'f0205bb1edea3c7127032b94a52954f6d4b35afa7544beb1115a9716cbfc33bb', 'b1eb9b3bae3549484f029f517ee57fbbfd190b1ccd47d1c8adc9c30e31345402', 4102488154588981, 'ec857436f7b51600', '845f920041011bc424284964b40756d4b9c2621a575d0c356fa18d3c1f99b8e8d2f8ebdb5af3d2d94be796f5bb4148910ebe8cccde46776b7a5d55c27a87ae03', '["7820460ab2c973298f0651acf695f8dffc23e9fa1b02ebab748ddee68075f80f", "3416eebed8298a7fac04580d15e8481568902f75fcd29ddb2dc6d2b37843ee75", "e76c7ebd5f5cd086e8a3f90fdfe4915c81f92b5378f41649bb94c8e796eaaf9f", "cfbb4099f7d01ed766c185ab31828e00819c6221f559c83f8325d0c50684530d"]');
INSERT INTO public.audit_event VALUES (1, 19, 'd9f60ba0-859c-407d-88fd-4328fbad43a4', 4102488004174579, 'command.received', 'os/root', NULL, NULL, NULL, NULL, '{"action":null,"actor":"os/root","at_us":4102488004174579,"cluster":null,"detail":{"key":"8517f543-2808-4780-933a-4c5a4d3f3042","line":"status","via":"cli"},"event_id":"d9f60ba0-859c-407d-88fd-4328fbad43a4","kind":"command.received","outcome":null,"request_id":null,"seq":19,"v":1}', '36957bda14dc4066a37929ccf4eab5766f37e0ea8d876bf534e7da7f6aa8d48b', '30567c0368c1b5c9e79756cee799648f4213d1b13620ea795cee010ccf7ec4d3');
INSERT INTO public.audit_event VALUES (1, 20, '28414f0e-6df0-47eb-bf91-6c6c073efc55', 4102488004609181, 'command.answered', 'os/root', 'pve-prod', 'status', NULL, 'warning', '{"action":"status","actor":"os/root","at_us":4102488004609181,"cluster":"pve-prod","detail":{"channel":null,"key":"8517f543-2808-4780-933a-4c5a4d3f3042","line":"status","name":"operator","outputs":[{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve01","sha256":"be0b2db7f5a74a43352c7ce4c13f4a0b8a5050b07a6e9e45dfca98b72b8d89ac","took_us":29807},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve02","sha256":"22519b0bea71b249cb500f0280082e407f3132eedef237aefc7e97ca881a4f9b","took_us":24190},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve03","sha256":"2a540b56769a4843a153057fa7e2e0836227c3c9664b2aacfeaf2c398e3b8b60","took_us":43903},{"argv":["corosync-quorumtool","-siH"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve01","sha256":"16740d2751a2f96ecf27ff368b4d2f8765f654f68d6f87865c78c4b582ae090b","took_us":21204},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve02","sha256":"8491066e9b6fec6b7a208819e54575c51ed6f0cb6b9bcf9a1dae71cf3f2991a4","took_us":10607},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve03","sha256":"3d4f8af2e2470fa0f0466ed861612d08241d213093a92225929c8a1533edbf78","took_us":31872},{"argv":["cat","/etc/pve/.members"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve01","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":12610},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve02","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":20258},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve03","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":35268},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve01","sha256":"ae3a02bf5e19262363e29c7466a8f943be17b2b0ff643e010ba1511d1d928402","took_us":30733},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve02","sha256":"ae3a02bf5e19262363e29c7466a8f943be17b2b0ff643e010ba1511d1d928402","took_us":19596},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve03","sha256":"ae3a02bf5e19262363e29c7466a8f943be17b2b0ff643e010ba1511d1d928402","took_us":30013},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve01","sha256":"1fe46e14364fd6279fdbdfb1dd75c38908bb3ea70572c53110733743df4c3fd6","took_us":27894},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve02","sha256":"1fe46e14364fd6279fdbdfb1dd75c38908bb3ea70572c53110733743df4c3fd6","took_us":14224},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve03","sha256":"1fe46e14364fd6279fdbdfb1dd75c38908bb3ea70572c53110733743df4c3fd6","took_us":34994},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0}],"said":"pve-prod has quorum: 4 of 5 votes. It survives 1 more failure","took_us":2304319124355183,"verb":"status","via":"cli"},"event_id":"28414f0e-6df0-47eb-bf91-6c6c073efc55","kind":"command.answered","outcome":"warning","request_id":null,"seq":20,"v":1}', '30567c0368c1b5c9e79756cee799648f4213d1b13620ea795cee010ccf7ec4d3', 'c62b8bbf64da65a5c34f222cca76b386c1478a99533ee1d4f8f03ad05e0ca133');
INSERT INTO public.audit_event VALUES (1, 21, '5d0c33a0-65f6-471f-a38e-829bc36d9b02', 4102488004635652, 'bot.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488004635652,"cluster":null,"detail":{"clusters":["pve-new","pve-prod"]},"event_id":"5d0c33a0-65f6-471f-a38e-829bc36d9b02","kind":"bot.started","outcome":null,"request_id":null,"seq":21,"v":1}', 'c62b8bbf64da65a5c34f222cca76b386c1478a99533ee1d4f8f03ad05e0ca133', '97d7fa3aa8884f7ef85c238ed27f38df8f5548d4c6efbe845ff316f53a60cece');
INSERT INTO public.audit_event VALUES (1, 22, '5b55280d-685d-4e41-b64d-1410664cd3bd', 4102488087613812, 'audit.pruned', 'os/root', NULL, NULL, NULL, 'pruned', '{"action":null,"actor":"os/root","at_us":4102488087613812,"cluster":null,"detail":{"carried_sha256":"4e2202f6b4229473c30a73d0f4ca1ecc2493c534327e85d76b6ca82b694b24fc","count":18,"file":"audit-000000001-000000018.jsonl","file_sha256":"67c2b7faca57f01ba2f4aa60e0a51f6776b4a8ff9c77525118bb78ab66027ea4","from":1,"key_id":"ec857436f7b51600","root":"3cbe4424e238c649ec7fc765926845637d0709f5c3af608f750b916120e7f615","signature":"fe37ae9dbc437ed31ff45ecf2aacbe9962cb022e98f8c7f2edf2fe76648c62c7c1c3751d8fafc5717990670e2d82c62e0bc833c95f105c9d14d5a8810764060b","to":18},"event_id":"5b55280d-685d-4e41-b64d-1410664cd3bd","kind":"audit.pruned","outcome":"pruned","request_id":null,"seq":22,"v":1}', '97d7fa3aa8884f7ef85c238ed27f38df8f5548d4c6efbe845ff316f53a60cece', '9ca9b82db731bef2b717f508b160e9c298015fe97a75f298497be43da9ec1a12');
INSERT INTO public.audit_event VALUES (1, 23, 'ba3806f5-3d9b-43b6-a47e-7d2766bcd437', 4102488087613812, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488087613812,"cluster":null,"detail":{"at_us":4102488005576814,"channel":"C0OPS","key":"command/3.1798168882.00000000000000000000000000000003","line":"ha remove 100","via":"slack"},"event_id":"ba3806f5-3d9b-43b6-a47e-7d2766bcd437","kind":"command.received","outcome":null,"request_id":null,"seq":23,"v":1}', '9ca9b82db731bef2b717f508b160e9c298015fe97a75f298497be43da9ec1a12', 'cc383ba626ff27bedb2f8295ea4846bc7cb9f9cfca81de039a89a480ce6abc42');
INSERT INTO public.audit_event VALUES (1, 24, '7b70166f-8007-413d-b55b-edb885218f4c', 4102488087613812, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'ha', NULL, 'answered', '{"action":"ha","actor":"T0LOCAL/U0ALICE","at_us":4102488087613812,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/3.1798168882.00000000000000000000000000000003","line":"ha remove 100","name":"alice","outputs":[{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve01","sha256":"b220b641ed2809cb5d0cc5d0c2c4e2ad2f23b7966868d695abbc0df5de7b37ec","took_us":42566},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve02","sha256":"6a19e3cf5bf91e991b0d1cc2d4d6810811ad4ed5f3523ebd8d8e2956ab85d1dc","took_us":32021},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve03","sha256":"d67f32615c9fe25f273ffef7e860d6e8090c92d7e77ad892e4b670b68659f106","took_us":56299},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve01","sha256":"c6b0025df9e0bf6e00a5b96a9318dcb8f2b93dc547e3fc98fd7ffb802b32522c","took_us":105213},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve02","sha256":"ef0c430a9acec1a7f77af40adf4f266e43193eca843e571698189bed1acee26e","took_us":29648},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve03","sha256":"7616f66757f9852e4af884ec6521ce6f324273b1c1b7f1910a2f3d00cbd9d8d9","took_us":64836},{"argv":["corosync-quorumtool","-siH"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve01","sha256":"16740d2751a2f96ecf27ff368b4d2f8765f654f68d6f87865c78c4b582ae090b","took_us":94485},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve02","sha256":"8491066e9b6fec6b7a208819e54575c51ed6f0cb6b9bcf9a1dae71cf3f2991a4","took_us":39794},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve03","sha256":"3d4f8af2e2470fa0f0466ed861612d08241d213093a92225929c8a1533edbf78","took_us":63718},{"argv":["cat","/etc/pve/.members"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve01","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":63080},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve02","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":38972},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve03","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":54380},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve01","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":72148},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve02","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":43615},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve03","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":56217},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve01","sha256":"a5fc607aaf2f21cbe68821f858c7055b8a5e3249b7dc4c2c5c21cc3eca222407","took_us":82251},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve02","sha256":"a5fc607aaf2f21cbe68821f858c7055b8a5e3249b7dc4c2c5c21cc3eca222407","took_us":35949},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":246,"exit":0,"node":"pve03","sha256":"a5fc607aaf2f21cbe68821f858c7055b8a5e3249b7dc4c2c5c21cc3eca222407","took_us":47770},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve01","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":75832},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve02","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":28383},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve03","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":52489},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve01","sha256":"b4f14df754e566d73d1f7c54976bc346debf34eb0b0a930cbcd145e27c3cb56d","took_us":40089},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve02","sha256":"b4f14df754e566d73d1f7c54976bc346debf34eb0b0a930cbcd145e27c3cb56d","took_us":46305},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":479,"exit":0,"node":"pve03","sha256":"b4f14df754e566d73d1f7c54976bc346debf34eb0b0a930cbcd145e27c3cb56d","took_us":35282},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":24,"exit":0,"node":"pve01","sha256":"ae8699bd2fb2b41b7cedaf9bcb940e818144ccae1b58343791bba0da63394477","took_us":15578},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":24,"exit":0,"node":"pve02","sha256":"ae8699bd2fb2b41b7cedaf9bcb940e818144ccae1b58343791bba0da63394477","took_us":37208},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":24,"exit":0,"node":"pve03","sha256":"ae8699bd2fb2b41b7cedaf9bcb940e818144ccae1b58343791bba0da63394477","took_us":40883},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve01","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":10233},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve02","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":12675},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve03","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":28291},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["pvesh","get","/cluster/resources","--output-format","json"],"bytes":2457,"exit":0,"node":"pve01","sha256":"ad93661ca3d18248896b9cda4e8d5bbac32aa4692849296acd7b7826e0a4c8ec","took_us":6246},{"argv":["sh","-c","set -eu\nfor file in /etc/pve/nodes/*/qemu-server/\"$1\".conf /etc/pve/nodes/*/lxc/\"$1\".conf; do\n  [ -e \"$file\" ] || continue\n  echo \"file $file\"\n  sed ''/^\\[/,$d'' \"$file\" | grep -E ''^(lock|template|rootfs|mp[0-9]+|(ide|sata|scsi|virtio)[0-9]+|efidisk0|tpmstate0|(hostpci|usb|dev)[0-9]+):'' || true\ndone\n","guest-file","100"],"bytes":82,"exit":0,"node":"pve01","sha256":"71493d682820d1e5a355aceba871181326acb9a077f9f4196daee866eaf5e580","took_us":7452},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"58bcdf6c146820d09a28b9ac9fd9fc0004649fc8d1c5e460e6a5d620d463b44a","took_us":4655}],"said":"Request czcsedb78e waits for approval: Have HA of the cluster pve-prod no longer look after vm:100. Needed: any full member but the requester","took_us":412464,"verb":"remove","via":"slack"},"event_id":"7b70166f-8007-413d-b55b-edb885218f4c","kind":"command.answered","outcome":"answered","request_id":null,"seq":24,"v":1}', 'cc383ba626ff27bedb2f8295ea4846bc7cb9f9cfca81de039a89a480ce6abc42', '0baf9d322cf1215208ed826a3dd5bbe2b9181a6448b908cba26eef8dba82a382');
INSERT INTO public.audit_event VALUES (1, 25, '15d75ed3-9b2d-4be7-9553-4cda77c52956', 4102488087613812, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'ha', 'czcsedb78e', 'pending', '{"action":"ha","actor":"T0LOCAL/U0ALICE","at_us":4102488087613812,"cluster":"pve-prod","detail":{"approve_by_us":4102502487613812,"channel":"C0OPS","created_us":4102488087613812,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"ha\",\"after\":{\"expected\":5,\"needed\":3,\"present\":4,\"quorate\":true,\"survives\":1},\"before\":{\"expected\":5,\"needed\":3,\"present\":4,\"quorate\":true,\"survives\":1},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"vm:100 stays as it is, running or not; if its node fails, nobody starts it elsewhere\",\"fr\":\"vm:100 reste en l''\\u00e9tat, en marche ou non ; si son n\\u0153ud tombe, personne ne le d\\u00e9marre ailleurs\"}},{\"blocks\":false,\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"It is the last that HA has on pve01: ten minutes later its watchdog is let go\",\"fr\":\"C''est le dernier que la HA ait sur pve01\\u00a0: dix minutes apr\\u00e8s, son watchdog est l\\u00e2ch\\u00e9\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"ha remove 100\",\"rests_on\":{\"armed\":[\"pve01\"],\"cluster\":\"pve-prod\",\"config_version\":14,\"guest\":[\"pve01\",\"qemu\"],\"ring\":[1,2,3],\"rules\":[],\"seen\":[\"pve01\",\"started\"],\"service\":\"vm:100\",\"told\":\"started\",\"votes\":4},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"ha-manager\",\"remove\",\"vm:100\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\nis ''version of corosync.conf'' \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*config_version:[[:space:]]*//p'' | tail -n 1)\\\" 14\\nsaid=$(corosync-quorumtool -siH) || [ \\\"$?\\\" -eq 2 ]\\nis quorate \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Quorate: *//p'')\\\" Yes\\nis ''votes present'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Total votes: *//p'')\\\" 4\\nis ''votes expected'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Expected votes: *//p'')\\\" 5\\nis ring \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^ *\\\\(0x[0-9a-f]*\\\\) .*/\\\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\\\" ''0x00000001 0x00000002 0x00000003''\\nis ''what HA is told of it'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | sed -n ''/^vm: 100$/,/^$/p'' | awk ''{ s = \\\"started\\\" } $1 == \\\"state\\\" { w = $2 } END { print w ? w : s ? s : \\\"nothing\\\" }'')\\\" started\\ncat /etc/pve/nodes/pve01/qemu-server/100.conf >/dev/null 2>&1 || { echo ''guest 100 is not on pve01'' >&2; exit 1; }\\n\",\"on\":\"pve01\",\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"Tell HA to let go of vm:100: the guest stays as it is\",\"fr\":\"Dire \\u00e0 la HA de l\\u00e2cher vm:100\\u00a0: la machine reste en l''\\u00e9tat\"}}],\"undo\":{\"en\":\"Take it back with /pve-cluster ha add vm:100 --state started\",\"fr\":\"Revenir en arri\\u00e8re avec /pve-cluster ha add vm:100 --state started\"},\"v\":1,\"verb\":\"remove\",\"words\":{\"en\":\"Have HA of the cluster pve-prod no longer look after vm:100\",\"fr\":\"Ne plus faire surveiller vm:100 par la HA du cluster pve-prod\"}}","plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","reason":"","stamp":"c4776b9bf0919786bf4e54b3bbb12a5cf535e0baeb469b8b7a99a744875a847d","ticket":""},"event_id":"15d75ed3-9b2d-4be7-9553-4cda77c52956","kind":"request.created","outcome":"pending","request_id":"czcsedb78e","seq":25,"v":1}', '0baf9d322cf1215208ed826a3dd5bbe2b9181a6448b908cba26eef8dba82a382', '723de69e65d1aa9d808825ad65be8f4337d014687940674712e3c1d98d442649');
INSERT INTO public.audit_event VALUES (1, 26, 'c32cacb4-b1c1-4469-b7aa-09747132823f', 4102488087613812, 'command.received', 'T0LOCAL/U0BOB', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488087613812,"cluster":null,"detail":{"at_us":4102488006289230,"channel":"C0OPS","key":"click/d3b898ba352caae13031073245d9cc84bd00b8ba7e32b71b492b9676de20c131","line":"approve czcsedb78e","via":"slack"},"event_id":"c32cacb4-b1c1-4469-b7aa-09747132823f","kind":"command.received","outcome":null,"request_id":null,"seq":26,"v":1}', '723de69e65d1aa9d808825ad65be8f4337d014687940674712e3c1d98d442649', '148b4eb5521a2184747e4520b73109c4a1bc80aa61128d6fd8c62351d47132a6');
INSERT INTO public.audit_event VALUES (1, 27, '2151986e-142c-41cb-a1d7-8eb08303f8db', 4102488087968484, 'vote.recorded', 'T0LOCAL/U0BOB', 'pve-prod', 'ha', 'czcsedb78e', 'approve', '{"action":"ha","actor":"T0LOCAL/U0BOB","at_us":4102488087968484,"cluster":"pve-prod","detail":{"at_us":4102488087968484,"groups":[],"name":"bob","number":0,"person":"T0LOCAL/U0BOB","plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","stamp":"4bb0b067ee4146134a31928faa572f780c852e043e7eefb1bc10428e1cd303df","statement":"","typed":"","via":"button"},"event_id":"2151986e-142c-41cb-a1d7-8eb08303f8db","kind":"vote.recorded","outcome":"approve","request_id":"czcsedb78e","seq":27,"v":1}', '148b4eb5521a2184747e4520b73109c4a1bc80aa61128d6fd8c62351d47132a6', '6dd5a3f957612c1c8b1d41d70564fe76585318223609d47e695ee3ad3ef3d8d3');
INSERT INTO public.audit_event VALUES (1, 28, '206ea3d7-3111-44f1-b3b0-f767c9197368', 4102488087968484, 'request.approved', 'T0LOCAL/U0BOB', 'pve-prod', 'ha', 'czcsedb78e', 'approved', '{"action":"ha","actor":"T0LOCAL/U0BOB","at_us":4102488087968484,"cluster":"pve-prod","detail":{"plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","set":{"approved_us":4102488087968484,"execute_by_us":4102488987968484,"not_before_us":4102488087968484,"why":null},"stamp":"f311a304498ebdedf558d841993c549693ab1fa323a18f757ab8aaddbb23b90f","why":null},"event_id":"206ea3d7-3111-44f1-b3b0-f767c9197368","kind":"request.approved","outcome":"approved","request_id":"czcsedb78e","seq":28,"v":1}', '6dd5a3f957612c1c8b1d41d70564fe76585318223609d47e695ee3ad3ef3d8d3', 'ac9bb9c7e05f5a9691498d760fa59e6ae3727161dbff72b78c5c45e694cd75ef');
INSERT INTO public.audit_event VALUES (1, 29, '498ac3c9-0d87-4326-a552-69677c3fa0d3', 4102488087968484, 'command.answered', 'T0LOCAL/U0BOB', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488087968484,"cluster":null,"detail":{"channel":"C0OPS","key":"click/d3b898ba352caae13031073245d9cc84bd00b8ba7e32b71b492b9676de20c131","line":"approve czcsedb78e","name":"bob","outputs":[],"said":"Your vote is counted","took_us":98156,"verb":null,"via":"slack"},"event_id":"498ac3c9-0d87-4326-a552-69677c3fa0d3","kind":"command.answered","outcome":"answered","request_id":null,"seq":29,"v":1}', 'ac9bb9c7e05f5a9691498d760fa59e6ae3727161dbff72b78c5c45e694cd75ef', 'b2c59516658a10d18bf4946099cd3d4354267df782da702e1f0abba12c827804');
INSERT INTO public.audit_event VALUES (1, 30, '3d7cfc50-2884-459a-b160-87bc582c1bf3', 4102488088249545, 'run.claimed', 'bot', 'pve-prod', 'ha', 'czcsedb78e', 'running', '{"action":"ha","actor":"bot","at_us":4102488088249545,"cluster":"pve-prod","detail":{"plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","set":{"fence":1,"owner":"vm:3891:ddf399","why":null},"stamp":"f8823afa6b360d8e28ce1c5787f277d9d100eee8dd7968608f6aa76fa9912263","why":null},"event_id":"3d7cfc50-2884-459a-b160-87bc582c1bf3","kind":"run.claimed","outcome":"running","request_id":"czcsedb78e","seq":30,"v":1}', 'b2c59516658a10d18bf4946099cd3d4354267df782da702e1f0abba12c827804', '954ccc58dbdecba29224e7c0792076a4f3b69e3815ce3c4d49892e4a9c746ec1');
INSERT INTO public.audit_event VALUES (1, 31, 'd89e4470-32cb-4f7d-ae87-7a9f903e072c', 4102488088297458, 'run.started', 'bot', 'pve-prod', 'ha', 'czcsedb78e', 'started', '{"action":"ha","actor":"bot","at_us":4102488088297458,"cluster":"pve-prod","detail":{"argv":["ha-manager","remove","vm:100"],"boot_id":"f1408ddb-ae88-45c3-b495-787c9a1fef24","fence":1,"guard_sha256":"76a755115ae3ddc3e02b80f9f779a53f8671a7f73133753772648119afefc671","node":"pve01","plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","stamp":"4fa8ad3d25fe3f51803bad46f1d4fd114882a145932c32955941b8140e5b5bee","started_us":4102488088297458,"step":0},"event_id":"d89e4470-32cb-4f7d-ae87-7a9f903e072c","kind":"run.started","outcome":"started","request_id":"czcsedb78e","seq":31,"v":1}', '954ccc58dbdecba29224e7c0792076a4f3b69e3815ce3c4d49892e4a9c746ec1', 'f21d96d01d682badca75d846215159856b93dbde4546b101a03b5f7a2218ee42');
INSERT INTO public.audit_event VALUES (1, 35, '598373ab-5d41-4b5c-966e-c890b632e703', 4102488088798466, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488088798466,"cluster":null,"detail":{"at_us":4102488008659196,"channel":"C0NEW","key":"command/5.1798168885.00000000000000000000000000000005","line":"wizard","via":"slack"},"event_id":"598373ab-5d41-4b5c-966e-c890b632e703","kind":"command.received","outcome":null,"request_id":null,"seq":35,"v":1}', '17709f2fd2a8386107a431f50778828c0f8b179674aea52b9ca5dad53d37fe22', 'c41539f3bdba6686453a3c21afb2b1d4ce9953e9cee86f9a6f2c068af68e4724');
INSERT INTO public.audit_event VALUES (1, 37, 'bf5b8b9e-2521-497a-b755-de4fab310e38', 4102488088798466, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-new', 'wizard', NULL, 'note', '{"action":"wizard","actor":"T0LOCAL/U0ALICE","at_us":4102488088798466,"cluster":"pve-new","detail":{"channel":"C0NEW","key":"command/5.1798168885.00000000000000000000000000000005","line":"wizard","name":"alice","outputs":[{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new01","sha256":"3910eedc4bc9f22444b1c03d2803353c055fda358a15532e1bc40f2ce94c5572","took_us":9051},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new02","sha256":"826645fe6d099039489b88cbb7160b41fa232af6cc479934498ca96516bfd998","took_us":62600},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new03","sha256":"c44c1176fa9cebf8447c41d549897b248d4b6c1207714d7d4907c71c42aa03b0","took_us":9969},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new01","sha256":"8e5e74361524677d07c7df4d3bc1e28819e87f2025553fe37abf87090f6a300b","took_us":28270},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new02","sha256":"5f9a4528e7c67ac2fd31c58676dbb3278da909e8ad7e1f2a1a7740a948ec5c4d","took_us":20954},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new03","sha256":"151149d709e8bd2ed2e1468cc610cfba17b0b9f59e27d3b61a4ac718668144d4","took_us":29068},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new01","sha256":"9781e54498c788ad0fe0a2cf3438024e1060b0882e56a584748f885c0db6fb29","took_us":32300},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new02","sha256":"f62ab4f2292eb6f970401a232efc0761156a9549e55ed0e555e790671a5f4f90","took_us":30982},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new03","sha256":"c89d69ea5b8ad592048413bf32f8b912e09223bdb00e318c0cffea929bee0321","took_us":38321},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new01","sha256":"8495c5694b51a2c143155a54aaa2a35e48157d5ce0b99b3dc2d31e1fe1f96f1c","took_us":63791},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new02","sha256":"d75dac2d163c73363441fd0254e51917efd17fcec024e7d5a834f60df2c0ace7","took_us":48770},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new03","sha256":"4e5b1b58b6b108b4c2a698e2d57f6a40fec1fe6d5d64040ef340fef5637c7d37","took_us":58959}],"said":"Slack opens a form that leads to a new cluster. Elsewhere, build does the same","took_us":159303,"verb":"wizard","via":"slack"},"event_id":"bf5b8b9e-2521-497a-b755-de4fab310e38","kind":"command.answered","outcome":"note","request_id":null,"seq":37,"v":1}', '832f6dbd7125cad4bec0497f0caca03c10e3c1a355440a5ff2d4933fbdd3a64f', '80d8746bc574236c6506263dd78e108abd96da6fcb15f8a27e2cf52c9b04a4ae');
INSERT INTO public.audit_event VALUES (1, 32, '62027169-df9d-407c-b505-7e9de53d0d44', 4102488088629463, 'run.finished', 'bot', 'pve-prod', 'ha', 'czcsedb78e', 'done', '{"action":"ha","actor":"bot","at_us":4102488088629463,"cluster":"pve-prod","detail":{"argv":["ha-manager","remove","vm:100"],"exit":0,"fence":1,"finished_us":4102488088629463,"node":"pve01","output":{"bytes":0,"digest":"dfeb8f2d9ad619c819607d273d387c0ff44ed620ab90787874d02b683d40ce66"},"plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","stamp":"0accd4fd22d2be06b27b3eda9d365b354511f7ae897cd1235a44affd4a4a14e1","started_us":4102488088297458,"step":0,"took_us":332005},"event_id":"62027169-df9d-407c-b505-7e9de53d0d44","kind":"run.finished","outcome":"done","request_id":"czcsedb78e","seq":32,"v":1}', 'f21d96d01d682badca75d846215159856b93dbde4546b101a03b5f7a2218ee42', '9e45dbfd4b4e8577ca6f2249ed1a42aa9290cebdf70eae466d3164d4473c90a3');
INSERT INTO public.audit_event VALUES (1, 36, '31307a04-2178-4224-884b-1a089e776624', 4102488088798466, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-new', 'wizard', NULL, 'note', '{"action":"wizard","actor":"T0LOCAL/U0ALICE","at_us":4102488088798466,"cluster":"pve-new","detail":{"channel":"C0NEW","key":"wizard/5.1798168885.00000000000000000000000000000005","line":"wizard","name":"alice","outputs":[{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new01","sha256":"3910eedc4bc9f22444b1c03d2803353c055fda358a15532e1bc40f2ce94c5572","took_us":28577},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new02","sha256":"826645fe6d099039489b88cbb7160b41fa232af6cc479934498ca96516bfd998","took_us":17031},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new03","sha256":"c44c1176fa9cebf8447c41d549897b248d4b6c1207714d7d4907c71c42aa03b0","took_us":43797},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new01","sha256":"8e5e74361524677d07c7df4d3bc1e28819e87f2025553fe37abf87090f6a300b","took_us":72476},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new02","sha256":"5f9a4528e7c67ac2fd31c58676dbb3278da909e8ad7e1f2a1a7740a948ec5c4d","took_us":10555},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new03","sha256":"151149d709e8bd2ed2e1468cc610cfba17b0b9f59e27d3b61a4ac718668144d4","took_us":28082},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new01","sha256":"9781e54498c788ad0fe0a2cf3438024e1060b0882e56a584748f885c0db6fb29","took_us":47962},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new02","sha256":"f62ab4f2292eb6f970401a232efc0761156a9549e55ed0e555e790671a5f4f90","took_us":40716},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new03","sha256":"c89d69ea5b8ad592048413bf32f8b912e09223bdb00e318c0cffea929bee0321","took_us":43121},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new01","sha256":"8495c5694b51a2c143155a54aaa2a35e48157d5ce0b99b3dc2d31e1fe1f96f1c","took_us":75601},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new02","sha256":"d75dac2d163c73363441fd0254e51917efd17fcec024e7d5a834f60df2c0ace7","took_us":80946},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new03","sha256":"4e5b1b58b6b108b4c2a698e2d57f6a40fec1fe6d5d64040ef340fef5637c7d37","took_us":31653}],"said":"Slack opens a form that leads to a new cluster. Elsewhere, build does the same","took_us":161141,"verb":"wizard","via":"slack"},"event_id":"31307a04-2178-4224-884b-1a089e776624","kind":"command.answered","outcome":"note","request_id":null,"seq":36,"v":1}', 'c41539f3bdba6686453a3c21afb2b1d4ce9953e9cee86f9a6f2c068af68e4724', '832f6dbd7125cad4bec0497f0caca03c10e3c1a355440a5ff2d4933fbdd3a64f');
INSERT INTO public.audit_event VALUES (1, 38, 'c4da857d-31ed-436b-9148-1693f25adc0d', 4102488088798466, 'bot.stopped', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488088798466,"cluster":null,"detail":{},"event_id":"c4da857d-31ed-436b-9148-1693f25adc0d","kind":"bot.stopped","outcome":null,"request_id":null,"seq":38,"v":1}', '80d8746bc574236c6506263dd78e108abd96da6fcb15f8a27e2cf52c9b04a4ae', 'b821a10d749e26cc80954541cadd55393510bb0d79840753f4565947c7bb1053');
INSERT INTO public.audit_event VALUES (1, 33, '001fea68-3ff6-413b-96b7-b3e1cb7533fa', 4102488088798466, 'run.succeeded', 'bot', 'pve-prod', 'ha', 'czcsedb78e', 'succeeded', '{"action":"ha","actor":"bot","at_us":4102488088798466,"cluster":"pve-prod","detail":{"plan_hash":"b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8","set":{"why":"HA no longer looks after vm:100"},"stamp":"05f3642a394cf43a9e33ee669dfbe95c171ea9daca2d76223e859b21f1eebf44","why":"HA no longer looks after vm:100"},"event_id":"001fea68-3ff6-413b-96b7-b3e1cb7533fa","kind":"run.succeeded","outcome":"succeeded","request_id":"czcsedb78e","seq":33,"v":1}', '9e45dbfd4b4e8577ca6f2249ed1a42aa9290cebdf70eae466d3164d4473c90a3', 'e1eade79adbff1faeb02c8fc293cb701716efce948731173d514c204dab43ac9');
INSERT INTO public.audit_event VALUES (1, 34, 'afbbfd9e-98cc-4889-9539-1cc6db405394', 4102488088798466, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488088798466,"cluster":null,"detail":{"key":"wizard/5.1798168885.00000000000000000000000000000005","line":"wizard","via":"slack"},"event_id":"afbbfd9e-98cc-4889-9539-1cc6db405394","kind":"command.received","outcome":null,"request_id":null,"seq":34,"v":1}', 'e1eade79adbff1faeb02c8fc293cb701716efce948731173d514c204dab43ac9', '17709f2fd2a8386107a431f50778828c0f8b179674aea52b9ca5dad53d37fe22');
INSERT INTO public.audit_event VALUES (1, 39, 'de4fc582-15d0-41d0-8366-ba4cee8cf1d7', 4102488088808089, 'config.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488088808089,"cluster":null,"detail":{"changed":{"clusters.pve-new.nodes":{"before":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 34513}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 40365}]","now":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 33205}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 34043}]"},"clusters.pve-prod.nodes":{"before":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 44313}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 44051}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 43047}]","now":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 43937}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 41505}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 43973}]"},"clusters.pve-prod.qnetd.port":{"before":"45315","now":"46839"},"slack.base_url":{"before":"http://127.0.0.1:43559/api/","now":"http://127.0.0.1:36995/api/"}},"is_first":false,"now":{"audit.every_min":"15","audit.former_keys":"[]","audit.key":"file:audit.key","audit.reading.everybody":"clusters","audit.reading.timezone":"UTC","clusters.pve-new.channels":"[C0NEW]","clusters.pve-new.default":"False","clusters.pve-new.nodes":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 33205}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 34043}]","clusters.pve-new.root_password":"file:root_password","clusters.pve-prod.channels":"[C0OPS]","clusters.pve-prod.default":"True","clusters.pve-prod.nodes":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 43937}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 41505}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 43973}]","clusters.pve-prod.qnetd.fingerprints":"[]","clusters.pve-prod.qnetd.host":"127.0.0.1","clusters.pve-prod.qnetd.name":"qnetd","clusters.pve-prod.qnetd.port":"46839","clusters.pve-prod.root_password":"file:root_password","clusters.pve-prod.watch.every_s":"60","clusters.pve-prod.watch.hours":"","http.host":"127.0.0.1","http.port":"0","people.operator.accounts":"[T0LOCAL/U0CAROL]","people.operator.logins":"[root]","policy":"[{actions = [ha], approvals = [], approve_within_min = None, clusters = [pve-prod], cooldown_min = 1, escalate_to = None, execute_within_min = None, groups = [], hours = , reason = False, risks = [], ticket = , typed = False}]","reminders.first_h":"8","reminders.then_every_h":"24","slack.app_token":"file:app_token","slack.base_url":"http://127.0.0.1:36995/api/","slack.bot_token":"file:bot_token","slack.language":"en","slack.signing_secret":"file:signing_secret","slack.teams":"[]","slack.transport":"socket","ssh.connect_timeout_s":"5","ssh.keepalive_s":"15","ssh.key":"/proc/self/cwd/id_ed25519","ssh.known_hosts":"/proc/self/cwd/known_hosts","ssh.login_timeout_s":"10","ssh.sudo":"False","ssh.user":"root"}},"event_id":"de4fc582-15d0-41d0-8366-ba4cee8cf1d7","kind":"config.changed","outcome":"changed","request_id":null,"seq":39,"v":1}', 'b821a10d749e26cc80954541cadd55393510bb0d79840753f4565947c7bb1053', '7319b77a66fa0457a2220bc5afba9d0e311421c845b0ec9916dae4659fb18903');
INSERT INTO public.audit_event VALUES (1, 40, '6b9337af-7c6c-40c9-a0da-9dd05f2cfef0', 4102488088815936, 'policy.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488088815936,"cluster":null,"detail":{"changed":{"policy":{"before":"[]","now":"[{actions = [ha], approvals = [], approve_within_min = None, clusters = [pve-prod], cooldown_min = 1, escalate_to = None, execute_within_min = None, groups = [], hours = , reason = False, risks = [], ticket = , typed = False}]"}}},"event_id":"6b9337af-7c6c-40c9-a0da-9dd05f2cfef0","kind":"policy.changed","outcome":"changed","request_id":null,"seq":40,"v":1}', '7319b77a66fa0457a2220bc5afba9d0e311421c845b0ec9916dae4659fb18903', 'ac075ba23a0bda7f88fd3d833e11825c12031707306de6b6aa08c23d894f31c2');
INSERT INTO public.audit_event VALUES (1, 41, '3d2e38c3-c55b-4a89-8dab-268f70a07d26', 4102488088820159, 'bot.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488088820159,"cluster":null,"detail":{"clusters":["pve-new","pve-prod"]},"event_id":"3d2e38c3-c55b-4a89-8dab-268f70a07d26","kind":"bot.started","outcome":null,"request_id":null,"seq":41,"v":1}', 'ac075ba23a0bda7f88fd3d833e11825c12031707306de6b6aa08c23d894f31c2', '988b97b19292b18aff9e4270cab22a43f535980f55cf88624db0787fc1a11fb7');
INSERT INTO public.audit_event VALUES (1, 42, '886a083d-a767-4a56-b3a8-e76eb7ee3755', 4102488089448111, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488089448111,"cluster":null,"detail":{"at_us":4102488089386103,"channel":"C0NEW","key":"command/1.1798168888.00000000000000000000000000000001","line":"create pve-new --node new01","via":"slack"},"event_id":"886a083d-a767-4a56-b3a8-e76eb7ee3755","kind":"command.received","outcome":null,"request_id":null,"seq":42,"v":1}', '988b97b19292b18aff9e4270cab22a43f535980f55cf88624db0787fc1a11fb7', '7caf27885a6316f64446466c6ba1769a35cf668a12d93dea530f640815e8de1a');
INSERT INTO public.audit_event VALUES (1, 43, '9b0bb94f-e87f-484b-8d6f-d5eb364c1281', 4102488089744651, 'incident.began', 'bot', 'pve-prod', NULL, NULL, 'bad', '{"action":null,"actor":"bot","at_us":4102488089744651,"cluster":"pve-prod","detail":{"about":["off pve04","ends pve02 pveproxy-ssl.pem"],"began_us":4102488089143175,"seen":"pve04 is offline: it is not in the ring; pve02: pveproxy-ssl.pem ends in 11 days"},"event_id":"9b0bb94f-e87f-484b-8d6f-d5eb364c1281","kind":"incident.began","outcome":"bad","request_id":null,"seq":43,"v":1}', '7caf27885a6316f64446466c6ba1769a35cf668a12d93dea530f640815e8de1a', '7e02e16253c62bed183066ee98ba5e01005a7ed87c57ed9faf3277fe2964e62a');
INSERT INTO public.audit_event VALUES (1, 44, '26e8e311-2e54-4d4a-8d8b-48e57f86fb6d', 4102488089835324, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-new', 'create', NULL, 'answered', '{"action":"create","actor":"T0LOCAL/U0ALICE","at_us":4102488089835324,"cluster":"pve-new","detail":{"channel":"C0NEW","key":"command/1.1798168888.00000000000000000000000000000001","line":"create pve-new --node new01","name":"alice","outputs":[{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new01","sha256":"3910eedc4bc9f22444b1c03d2803353c055fda358a15532e1bc40f2ce94c5572","took_us":22577},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new02","sha256":"826645fe6d099039489b88cbb7160b41fa232af6cc479934498ca96516bfd998","took_us":61162},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":139,"exit":1,"node":"new03","sha256":"c44c1176fa9cebf8447c41d549897b248d4b6c1207714d7d4907c71c42aa03b0","took_us":31535},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new01","sha256":"8e5e74361524677d07c7df4d3bc1e28819e87f2025553fe37abf87090f6a300b","took_us":15089},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new02","sha256":"5f9a4528e7c67ac2fd31c58676dbb3278da909e8ad7e1f2a1a7740a948ec5c4d","took_us":12292},{"argv":["cat","/etc/pve/.members"],"bytes":39,"exit":0,"node":"new03","sha256":"151149d709e8bd2ed2e1468cc610cfba17b0b9f59e27d3b61a4ac718668144d4","took_us":69231},{"argv":["corosync-quorumtool","-siH"],"bytes":31,"exit":1,"node":"new01","sha256":"98146b5d5ce0356600e84216f25726c0799ff14bf3ebe37a83ff8cdde2cdb15f","took_us":54030},{"argv":["corosync-quorumtool","-siH"],"bytes":31,"exit":1,"node":"new02","sha256":"98146b5d5ce0356600e84216f25726c0799ff14bf3ebe37a83ff8cdde2cdb15f","took_us":40903},{"argv":["corosync-quorumtool","-siH"],"bytes":31,"exit":1,"node":"new03","sha256":"98146b5d5ce0356600e84216f25726c0799ff14bf3ebe37a83ff8cdde2cdb15f","took_us":50168},{"argv":["ls","-d","/etc/corosync/authkey","/etc/corosync/corosync.conf","/etc/pve/corosync.conf"],"bytes":214,"exit":2,"node":"new01","sha256":"39103f9b93646ea9566d4d5786e95f3fe855b43396ef114da3c9f8ef96778a9a","took_us":28589},{"argv":["ls","-d","/etc/corosync/authkey","/etc/corosync/corosync.conf","/etc/pve/corosync.conf"],"bytes":214,"exit":2,"node":"new02","sha256":"39103f9b93646ea9566d4d5786e95f3fe855b43396ef114da3c9f8ef96778a9a","took_us":18666},{"argv":["ls","-d","/etc/corosync/authkey","/etc/corosync/corosync.conf","/etc/pve/corosync.conf"],"bytes":214,"exit":2,"node":"new03","sha256":"39103f9b93646ea9566d4d5786e95f3fe855b43396ef114da3c9f8ef96778a9a","took_us":59716},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"new01","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":29489},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"new02","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":25415},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"new03","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":37491},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new01","sha256":"8495c5694b51a2c143155a54aaa2a35e48157d5ce0b99b3dc2d31e1fe1f96f1c","took_us":29391},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new02","sha256":"d75dac2d163c73363441fd0254e51917efd17fcec024e7d5a834f60df2c0ace7","took_us":33633},{"argv":["hostname","-i"],"bytes":11,"exit":0,"node":"new03","sha256":"4e5b1b58b6b108b4c2a698e2d57f6a40fec1fe6d5d64040ef340fef5637c7d37","took_us":23962},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new01","sha256":"9781e54498c788ad0fe0a2cf3438024e1060b0882e56a584748f885c0db6fb29","took_us":56121},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new02","sha256":"f62ab4f2292eb6f970401a232efc0761156a9549e55ed0e555e790671a5f4f90","took_us":51210},{"argv":["ip","-j","addr"],"bytes":748,"exit":0,"node":"new03","sha256":"c89d69ea5b8ad592048413bf32f8b912e09223bdb00e318c0cffea929bee0321","took_us":60503},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"new01","sha256":"b88fcb30e40f07f832be4f5fa9b8da3bb10bec5ba7a863b54229014f6f88e649","took_us":27104},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"new02","sha256":"eef877c8d87eb6c03cc0079765509c4ba89aa116e39441b22a93fe6e870ee4f5","took_us":22765},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"new03","sha256":"84ae67ff060abae27278ebe8c72e0c4eeee1f7f1834c2bff423dabede6d2655f","took_us":65665},{"argv":["dpkg-query","--status","pve-manager"],"bytes":117,"exit":0,"node":"new01","sha256":"687b70299acb06ab4d83bb54a96cc3c78c3742ef7b7f9f8bd9677dabad69de50","took_us":44211},{"argv":["dpkg-query","--status","pve-manager"],"bytes":117,"exit":0,"node":"new02","sha256":"687b70299acb06ab4d83bb54a96cc3c78c3742ef7b7f9f8bd9677dabad69de50","took_us":17931},{"argv":["dpkg-query","--status","pve-manager"],"bytes":117,"exit":0,"node":"new03","sha256":"687b70299acb06ab4d83bb54a96cc3c78c3742ef7b7f9f8bd9677dabad69de50","took_us":2692},{"argv":["dpkg-query","--status","corosync"],"bytes":119,"exit":0,"node":"new01","sha256":"42aa048c8613f7a7087f0ed1585e639b503f55c263b3b3f1f66d29b99ac0706d","took_us":31450},{"argv":["dpkg-query","--status","corosync"],"bytes":119,"exit":0,"node":"new02","sha256":"42aa048c8613f7a7087f0ed1585e639b503f55c263b3b3f1f66d29b99ac0706d","took_us":24464},{"argv":["dpkg-query","--status","corosync"],"bytes":119,"exit":0,"node":"new03","sha256":"42aa048c8613f7a7087f0ed1585e639b503f55c263b3b3f1f66d29b99ac0706d","took_us":8720},{"argv":["find","/etc/pve/nodes","-mindepth","3","-maxdepth","3","-name","*.conf"],"bytes":0,"exit":0,"node":"new01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":28478},{"argv":["find","/etc/pve/nodes","-mindepth","3","-maxdepth","3","-name","*.conf"],"bytes":0,"exit":0,"node":"new02","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":20266},{"argv":["find","/etc/pve/nodes","-mindepth","3","-maxdepth","3","-name","*.conf"],"bytes":0,"exit":0,"node":"new03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":16593},{"argv":["bash","-c","tell() { printf ''%s %s|%s\\n'' \"$1\" \"$2\" \"${3//$''\\n''/|}\"; }\nping_() { said=$(timeout 8 ping -n -c 3 -i 0.2 -W 1 -M do -s \"$2\" \"$1\" 2>&1); tell \"ping $1 $2\" $? \"$said\"; }\ntcp_() { said=$(timeout 3 bash -c '': <>\"/dev/tcp/$0/$1\"'' \"$1\" \"$2\" 2>&1); tell \"tcp $1 $2\" $? \"$said\"; }\nwhile [ $# -ge 3 ]; do\n  \"$1_\" \"$2\" \"$3\" &\n  shift 3\ndone\nwait","paths","ping","10.20.0.12","56","ping","10.20.0.12","1472","ping","10.20.0.13","56","ping","10.20.0.13","1472","tcp","10.20.0.12","22","tcp","10.20.0.12","8006","tcp","10.20.0.13","22","tcp","10.20.0.13","8006"],"bytes":1328,"exit":0,"node":"new01","sha256":"2330a76bc0a6ec9fdd5080549ef2500b58979727b6eaba38b6b1e3bb138dc09c","took_us":3948},{"argv":["bash","-c","tell() { printf ''%s %s|%s\\n'' \"$1\" \"$2\" \"${3//$''\\n''/|}\"; }\nping_() { said=$(timeout 8 ping -n -c 3 -i 0.2 -W 1 -M do -s \"$2\" \"$1\" 2>&1); tell \"ping $1 $2\" $? \"$said\"; }\ntcp_() { said=$(timeout 3 bash -c '': <>\"/dev/tcp/$0/$1\"'' \"$1\" \"$2\" 2>&1); tell \"tcp $1 $2\" $? \"$said\"; }\nwhile [ $# -ge 3 ]; do\n  \"$1_\" \"$2\" \"$3\" &\n  shift 3\ndone\nwait","paths","ping","10.20.0.11","56","ping","10.20.0.11","1472","tcp","10.20.0.11","22","tcp","10.20.0.11","8006"],"bytes":664,"exit":0,"node":"new02","sha256":"559e88d7ae622f7ba7a9639ec1da7a55f0d4422f7d0a83ab6b8b1164b3b2b647","took_us":13222},{"argv":["bash","-c","tell() { printf ''%s %s|%s\\n'' \"$1\" \"$2\" \"${3//$''\\n''/|}\"; }\nping_() { said=$(timeout 8 ping -n -c 3 -i 0.2 -W 1 -M do -s \"$2\" \"$1\" 2>&1); tell \"ping $1 $2\" $? \"$said\"; }\ntcp_() { said=$(timeout 3 bash -c '': <>\"/dev/tcp/$0/$1\"'' \"$1\" \"$2\" 2>&1); tell \"tcp $1 $2\" $? \"$said\"; }\nwhile [ $# -ge 3 ]; do\n  \"$1_\" \"$2\" \"$3\" &\n  shift 3\ndone\nwait","paths","ping","10.20.0.11","56","ping","10.20.0.11","1472","tcp","10.20.0.11","22","tcp","10.20.0.11","8006"],"bytes":664,"exit":0,"node":"new03","sha256":"559e88d7ae622f7ba7a9639ec1da7a55f0d4422f7d0a83ab6b8b1164b3b2b647","took_us":11825},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"new01","sha256":"505c428c2e2e6f9c73d92ef7054e7ca12842573d5bc8c3649b7b5f4984d2aceb","took_us":1194}],"said":"Request 8rsr2zx8rt waits for approval: Create the cluster pve-new on new01, its first node, with the links 10.20.0.11. Needed: any full member but the requester","took_us":447347,"verb":"create","via":"slack"},"event_id":"26e8e311-2e54-4d4a-8d8b-48e57f86fb6d","kind":"command.answered","outcome":"answered","request_id":null,"seq":44,"v":1}', '7e02e16253c62bed183066ee98ba5e01005a7ed87c57ed9faf3277fe2964e62a', '41668ec7b14443ba0c295c6bba66d457a0604921de3e8342669565591235555d');
INSERT INTO public.audit_event VALUES (1, 45, '5eeb3e62-be9c-499b-8e59-647c5a0e3466', 4102488089843177, 'request.created', 'T0LOCAL/U0ALICE', 'pve-new', 'create', '8rsr2zx8rt', 'pending', '{"action":"create","actor":"T0LOCAL/U0ALICE","at_us":4102488089843177,"cluster":"pve-new","detail":{"approve_by_us":4102502489744651,"channel":"C0NEW","created_us":4102488089744651,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"create\",\"after\":{\"expected\":1,\"needed\":1,\"present\":1,\"quorate\":true,\"survives\":0},\"before\":{\"expected\":0,\"needed\":0,\"present\":0,\"quorate\":false,\"survives\":0},\"cluster\":\"pve-new\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"fix\":{\"en\":\"Plan a second link on another network\",\"fr\":\"Pr\\u00e9voyez un second lien sur un autre r\\u00e9seau\"},\"level\":\"note\",\"text\":{\"en\":\"There is one link only: if its network fails, quorum is lost, and with HA the nodes reset\",\"fr\":\"Il n''y a qu''un lien\\u00a0: si son r\\u00e9seau tombe, le quorum est perdu, et avec HA les n\\u0153uds red\\u00e9marrent\"}},{\"blocks\":false,\"fix\":{\"en\":\"Let UDP 5405-5412 pass between the nodes in every firewall; nc -zu proves nothing. Afterwards: corosync-cfgtool -n\",\"fr\":\"Laissez passer UDP 5405-5412 entre les n\\u0153uds dans chaque pare-feu ; nc -zu ne prouve rien. Ensuite\\u00a0: corosync-cfgtool -n\"},\"level\":\"note\",\"text\":{\"en\":\"Whether UDP 5405 passes cannot be seen before corosync runs at both ends\",\"fr\":\"On ne peut voir si UDP 5405 passe avant que corosync tourne aux deux bouts\"}},{\"blocks\":false,\"fix\":{\"en\":\"Bring all of them up to date before the second one joins\",\"fr\":\"Mettez-les tous \\u00e0 jour avant que le deuxi\\u00e8me rejoigne\"},\"level\":\"note\",\"text\":{\"en\":\"new01 has corosync 3.1.9-pve2: before 3.1.10-pve3 one node that comes back with an outdated corosync.conf can hang /etc/pve on all of them, and with HA they all reset\",\"fr\":\"new01 a corosync 3.1.9-pve2\\u00a0: avant 3.1.10-pve3, un n\\u0153ud qui revient avec un corosync.conf p\\u00e9rim\\u00e9 peut figer /etc/pve sur tous, et avec la HA tous red\\u00e9marrent\"}},{\"blocks\":false,\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The name pve-new can never be changed, and must be the only one of its kind on the network\",\"fr\":\"Le nom pve-new ne pourra jamais changer, et doit \\u00eatre seul de son genre sur le r\\u00e9seau\"}}],\"hosts\":{\"new01\":{\"fingerprint\":\"SHA256:knvBLZKsBGSuOXQhIt54gw9qadDrpIAhf39uQ2XNkZs\",\"login\":\"root@127.0.0.1:29412\"}},\"line\":\"create pve-new --node new01\",\"rests_on\":{\"address_of_its_name\":\"10.20.0.11\",\"addresses\":{\"0\":\"10.20.0.11\"},\"cluster\":\"\",\"clusters_of_others\":{},\"config_version\":0,\"node\":\"new01\"},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"pvecm\",\"create\",\"pve-new\",\"--link0\",\"10.20.0.11\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" new01\\nfound=$(ls -d /etc/corosync/authkey /etc/corosync/corosync.conf /etc/pve/corosync.conf 2>/dev/null) || [ \\\"$?\\\" -eq 2 ]\\n[ -z \\\"$found\\\" ] || { echo \\\"left of a cluster:\\\" $found >&2; exit 1; }\\nsaid=$(cat /etc/pve/.members)\\ncase $said in *''\\\"cluster\\\"''*) echo \\\"it is in a cluster\\\" >&2; exit 1 ;; *nodename*) ;; *) echo \\\"/etc/pve says nothing\\\" >&2; exit 1 ;; esac\\ncode=0; corosync-quorumtool -siH >/dev/null 2>&1 || code=$?\\n[ \\\"$code\\\" -eq 1 ] || { echo \\\"corosync runs\\\" >&2; exit 1; }\\nip -j addr | tr -d '' '' | grep -qF ''\\\"local\\\":\\\"10.20.0.11\\\"'' || { echo \\\"address 10.20.0.11 is not here\\\" >&2; exit 1; }\\n\",\"marker\":\"Restart corosync and cluster filesystem\",\"on\":\"new01\",\"secret\":\"\",\"timeout_s\":120,\"title\":{\"en\":\"Create the cluster pve-new: key, corosync.conf, restart of corosync and /etc/pve\",\"fr\":\"Cr\\u00e9er le cluster pve-new\\u00a0: cl\\u00e9, corosync.conf, red\\u00e9marrage de corosync et de /etc/pve\"}}],\"undo\":{\"en\":\"As long as it is the only node and has no guests: /pve-cluster reset new01\",\"fr\":\"Tant qu''il est seul et n''a pas de machines\\u00a0: /pve-cluster reset new01\"},\"v\":1,\"verb\":\"create\",\"words\":{\"en\":\"Create the cluster pve-new on new01, its first node, with the links 10.20.0.11\",\"fr\":\"Cr\\u00e9er le cluster pve-new sur new01, son premier n\\u0153ud, avec les liens 10.20.0.11\"}}","plan_hash":"c4285f7e419c853d7de1ebe933e07a16e64ce1284df2384ffd80bff331bd5e8c","reason":"","stamp":"65ed49162551e94c9ccd839ad6236c4102f7d94152e8c3d75f0184dd2b7d9a1e","ticket":""},"event_id":"5eeb3e62-be9c-499b-8e59-647c5a0e3466","kind":"request.created","outcome":"pending","request_id":"8rsr2zx8rt","seq":45,"v":1}', '41668ec7b14443ba0c295c6bba66d457a0604921de3e8342669565591235555d', '2eebb4265b838fbe238fb6ce0c17182c4ea8e95a8989f46c37be3b8ade4320e9');
INSERT INTO public.audit_event VALUES (1, 46, '55ea249c-ac5c-4575-9f38-cdfc94fe9bcd', 4102488090099345, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488090099345,"cluster":null,"detail":{"at_us":4102488090078916,"channel":"C0OPS","key":"command/2.1798168888.00000000000000000000000000000002","line":"ha add 100","via":"slack"},"event_id":"55ea249c-ac5c-4575-9f38-cdfc94fe9bcd","kind":"command.received","outcome":null,"request_id":null,"seq":46,"v":1}', '2eebb4265b838fbe238fb6ce0c17182c4ea8e95a8989f46c37be3b8ade4320e9', 'fa5fd3f7040bc9aa2d8dccfd752a002f33c1a70aa607cc618d7a7495b7a19da0');
INSERT INTO public.audit_event VALUES (1, 47, '6ae5edcf-c743-445b-98c1-48ee1fd288d5', 4102488090364271, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'ha', NULL, 'answered', '{"action":"ha","actor":"T0LOCAL/U0ALICE","at_us":4102488090364271,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/2.1798168888.00000000000000000000000000000002","line":"ha add 100","name":"alice","outputs":[{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve01","sha256":"b220b641ed2809cb5d0cc5d0c2c4e2ad2f23b7966868d695abbc0df5de7b37ec","took_us":49705},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve02","sha256":"6a19e3cf5bf91e991b0d1cc2d4d6810811ad4ed5f3523ebd8d8e2956ab85d1dc","took_us":11744},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":994,"exit":0,"node":"pve03","sha256":"d67f32615c9fe25f273ffef7e860d6e8090c92d7e77ad892e4b670b68659f106","took_us":25658},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve01","sha256":"a375fcb02b7de95c16ce11a6f1105ccf4cfeb1add3c07416346e59db4a295688","took_us":25786},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve02","sha256":"4d7c7fc6c72837903cecb7032f1b0600734d1c550b57445a61735c9dae99ef06","took_us":14150},{"argv":["corosync-quorumtool","-siH"],"bytes":640,"exit":0,"node":"pve03","sha256":"79c3e8c46f1797cd7f34ce9b4c8af77648b99af7e82b59ef624016c0c6094808","took_us":80261},{"argv":["corosync-quorumtool","-siH"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve01","sha256":"0c3a0804ab3777e7cfd8d088d1e0af205d1e6e5057b2b49fd06e1a1075e478a5","took_us":53185},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve02","sha256":"1ef2e07fb35de7d25c76543073c72a84089b60b806c5e676d5fb66c8d38856ca","took_us":26971},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve03","sha256":"6df50ef92348773892f255150512426acfea66ad4784e71672001b2c15e4e032","took_us":45293},{"argv":["cat","/etc/pve/.members"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve01","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":37736},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve02","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":21835},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":905,"exit":0,"node":"pve03","sha256":"06cb293ea90175d25ccf90f2156e950faa2c72ba744ed39dd6779e384e0d509e","took_us":37530},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve01","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":35972},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve02","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":42511},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve03","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":54451},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve01","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":39415},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve02","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":27383},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve03","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":43475},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve01","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":37122},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve02","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":27195},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve03","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":31535},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":39266},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve02","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":23455},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":22885},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve01","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":34871},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve02","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":5928},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve03","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":12816},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve01","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":21001},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve02","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":25574},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve03","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":12366},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":0,"exit":null,"node":"pve04","sha256":"","took_us":0},{"argv":["pvesh","get","/cluster/resources","--output-format","json"],"bytes":2457,"exit":0,"node":"pve01","sha256":"ad93661ca3d18248896b9cda4e8d5bbac32aa4692849296acd7b7826e0a4c8ec","took_us":2414},{"argv":["sh","-c","set -eu\nfor file in /etc/pve/nodes/*/qemu-server/\"$1\".conf /etc/pve/nodes/*/lxc/\"$1\".conf; do\n  [ -e \"$file\" ] || continue\n  echo \"file $file\"\n  sed ''/^\\[/,$d'' \"$file\" | grep -E ''^(lock|template|rootfs|mp[0-9]+|(ide|sata|scsi|virtio)[0-9]+|efidisk0|tpmstate0|(hostpci|usb|dev)[0-9]+):'' || true\ndone\n","guest-file","100"],"bytes":82,"exit":0,"node":"pve01","sha256":"71493d682820d1e5a355aceba871181326acb9a077f9f4196daee866eaf5e580","took_us":12723},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"991b109d82504568b823a4e7ac5a0d2a48716901305302c8a55eb915c631f714","took_us":1489}],"said":"Request mey6yb8haq waits for approval: Have HA of the cluster pve-prod keep vm:100 started. Needed: any full member but the requester","took_us":275757,"verb":"add","via":"slack"},"event_id":"6ae5edcf-c743-445b-98c1-48ee1fd288d5","kind":"command.answered","outcome":"answered","request_id":null,"seq":47,"v":1}', 'fa5fd3f7040bc9aa2d8dccfd752a002f33c1a70aa607cc618d7a7495b7a19da0', '37f227b91babad5ab3edd445ad6cabf9a74c1919cad1ff5454ca09e4dd1982d3');
INSERT INTO public.audit_event VALUES (1, 48, '3c4fdc05-b2dc-454f-a48a-ee0056b64fbc', 4102488090366513, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'ha', 'mey6yb8haq', 'pending', '{"action":"ha","actor":"T0LOCAL/U0ALICE","at_us":4102488090366513,"cluster":"pve-prod","detail":{"approve_by_us":4102502490327220,"channel":"C0OPS","created_us":4102488090327220,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":60,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"ha\",\"after\":{\"expected\":5,\"needed\":3,\"present\":4,\"quorate\":true,\"survives\":1},\"before\":{\"expected\":5,\"needed\":3,\"present\":4,\"quorate\":true,\"survives\":1},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"It is the first that HA keeps running: from then on pve01 resets itself 60 s after it has lost the quorum. The cluster survives 1 more failure before that\",\"fr\":\"C''est la premi\\u00e8re que la HA fait tourner\\u00a0: d\\u00e8s lors pve01 se r\\u00e9initialise 60 s apr\\u00e8s avoir perdu le quorum. Le cluster survit \\u00e0 1 panne de plus avant cela\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"ha add 100\",\"rests_on\":{\"armed\":[],\"cluster\":\"pve-prod\",\"config_version\":14,\"guest\":[\"pve01\",\"qemu\"],\"ring\":[1,2,3],\"rules\":[],\"seen\":null,\"service\":\"vm:100\",\"told\":null,\"votes\":4},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"ha-manager\",\"add\",\"vm:100\",\"--state\",\"started\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\nis ''version of corosync.conf'' \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*config_version:[[:space:]]*//p'' | tail -n 1)\\\" 14\\nsaid=$(corosync-quorumtool -siH) || [ \\\"$?\\\" -eq 2 ]\\nis quorate \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Quorate: *//p'')\\\" Yes\\nis ''votes present'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Total votes: *//p'')\\\" 4\\nis ''votes expected'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Expected votes: *//p'')\\\" 5\\nis ring \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^ *\\\\(0x[0-9a-f]*\\\\) .*/\\\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\\\" ''0x00000001 0x00000002 0x00000003''\\nis ''what HA is told of it'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | sed -n ''/^vm: 100$/,/^$/p'' | awk ''{ s = \\\"started\\\" } $1 == \\\"state\\\" { w = $2 } END { print w ? w : s ? s : \\\"nothing\\\" }'')\\\" nothing\\ncat /etc/pve/nodes/pve01/qemu-server/100.conf >/dev/null 2>&1 || { echo ''guest 100 is not on pve01'' >&2; exit 1; }\\n\",\"on\":\"pve01\",\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"Tell HA to look after vm:100\",\"fr\":\"Dire \\u00e0 la HA de s''occuper de vm:100\"}}],\"undo\":{\"en\":\"Take it back with /pve-cluster ha remove vm:100\",\"fr\":\"Revenir en arri\\u00e8re avec /pve-cluster ha remove vm:100\"},\"v\":1,\"verb\":\"add\",\"words\":{\"en\":\"Have HA of the cluster pve-prod keep vm:100 started\",\"fr\":\"Faire garder vm:100 started par la HA du cluster pve-prod\"}}","plan_hash":"53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f","reason":"","stamp":"37dc394615a04ee4ec23a3f003b59eeb7a98786ab7270efdb7e3c4be879ec024","ticket":""},"event_id":"3c4fdc05-b2dc-454f-a48a-ee0056b64fbc","kind":"request.created","outcome":"pending","request_id":"mey6yb8haq","seq":48,"v":1}', '37f227b91babad5ab3edd445ad6cabf9a74c1919cad1ff5454ca09e4dd1982d3', 'd326c494a75c5d0ff150f8bbdc4fbd3f27b94d12e397f0bd77928c74d1401652');
INSERT INTO public.audit_event VALUES (1, 49, 'a9448cac-7950-490a-844e-e6fd34ba88db', 4102488090647226, 'command.received', 'T0LOCAL/U0BOB', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488090647226,"cluster":null,"detail":{"at_us":4102488090631433,"channel":"C0OPS","key":"click/2fcc54da8752cf1a57333873e9f7c338a41bff025729e8e9bc5d73bfaed7e0e2","line":"approve mey6yb8haq","via":"slack"},"event_id":"a9448cac-7950-490a-844e-e6fd34ba88db","kind":"command.received","outcome":null,"request_id":null,"seq":49,"v":1}', 'd326c494a75c5d0ff150f8bbdc4fbd3f27b94d12e397f0bd77928c74d1401652', '6aeb14f6ac5a63461e1426eeceda6e1d948528b2937ce8009db78af24af9f15c');
INSERT INTO public.audit_event VALUES (1, 50, 'e1453ec6-8f6f-4fa9-89a5-077b05fcf117', 4102488090702833, 'vote.recorded', 'T0LOCAL/U0BOB', 'pve-prod', 'ha', 'mey6yb8haq', 'approve', '{"action":"ha","actor":"T0LOCAL/U0BOB","at_us":4102488090702833,"cluster":"pve-prod","detail":{"at_us":4102488090702833,"groups":[],"name":"bob","number":0,"person":"T0LOCAL/U0BOB","plan_hash":"53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f","stamp":"7583374a21ccd53ea74a99ffee6bc320e43e0c6d8ad240fed31e84260d7cca2b","statement":"","typed":"","via":"button"},"event_id":"e1453ec6-8f6f-4fa9-89a5-077b05fcf117","kind":"vote.recorded","outcome":"approve","request_id":"mey6yb8haq","seq":50,"v":1}', '6aeb14f6ac5a63461e1426eeceda6e1d948528b2937ce8009db78af24af9f15c', '8556b0eefb7cecffe5ec09b925db3a7b5534f048738cf37cc4bab01a7681f04b');
INSERT INTO public.audit_event VALUES (1, 51, 'ff016c65-3cb1-4168-bcb4-9e9206acd76d', 4102488090702833, 'request.approved', 'T0LOCAL/U0BOB', 'pve-prod', 'ha', 'mey6yb8haq', 'approved', '{"action":"ha","actor":"T0LOCAL/U0BOB","at_us":4102488090702833,"cluster":"pve-prod","detail":{"plan_hash":"53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f","set":{"approved_us":4102488090702833,"execute_by_us":4102489050702833,"not_before_us":4102488150702833,"why":null},"stamp":"745e3aeeede0aede0a23578129077e8c9ded5dabff0b774fad1dc529fed505f9","why":null},"event_id":"ff016c65-3cb1-4168-bcb4-9e9206acd76d","kind":"request.approved","outcome":"approved","request_id":"mey6yb8haq","seq":51,"v":1}', '8556b0eefb7cecffe5ec09b925db3a7b5534f048738cf37cc4bab01a7681f04b', '5c601db254f5b9b91f569d3447829bc45682e80963bc51adff8f708a0f8ed07a');
INSERT INTO public.audit_event VALUES (1, 52, 'dfac4f05-3b66-455c-b3a6-b8fbabcaf4c7', 4102488090772439, 'command.answered', 'T0LOCAL/U0BOB', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488090772439,"cluster":null,"detail":{"channel":"C0OPS","key":"click/2fcc54da8752cf1a57333873e9f7c338a41bff025729e8e9bc5d73bfaed7e0e2","line":"approve mey6yb8haq","name":"bob","outputs":[],"said":"Your vote is counted","took_us":136524,"verb":null,"via":"slack"},"event_id":"dfac4f05-3b66-455c-b3a6-b8fbabcaf4c7","kind":"command.answered","outcome":"answered","request_id":null,"seq":52,"v":1}', '5c601db254f5b9b91f569d3447829bc45682e80963bc51adff8f708a0f8ed07a', '12bbb742ab2f84ad446c4f37af8f5fdc1cf7faa1255787bbbbd2e3526c058b37');
INSERT INTO public.audit_event VALUES (1, 53, '3a5d236c-bf25-4f94-be30-774d2cc96f65', 4102488093495304, 'bot.stopped', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488093495304,"cluster":null,"detail":{},"event_id":"3a5d236c-bf25-4f94-be30-774d2cc96f65","kind":"bot.stopped","outcome":null,"request_id":null,"seq":53,"v":1}', '12bbb742ab2f84ad446c4f37af8f5fdc1cf7faa1255787bbbbd2e3526c058b37', 'afddd16d53c089b611928ced9f5b182b841d760545a7ce8243d9e9d6b708c9eb');
INSERT INTO public.audit_event VALUES (1, 54, 'b0bc54c7-5ac5-4d0e-bfef-4fe3d19e9839', 4102488093502123, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488093502123,"cluster":null,"detail":{"what":"list"},"event_id":"b0bc54c7-5ac5-4d0e-bfef-4fe3d19e9839","kind":"audit.read","outcome":"answered","request_id":null,"seq":54,"v":1}', 'afddd16d53c089b611928ced9f5b182b841d760545a7ce8243d9e9d6b708c9eb', 'ddc3d49f231dc721804c327f8ccbe0ed3048055d57cace7741e9aad75fee415a');
INSERT INTO public.audit_event VALUES (1, 55, '14afe4cf-080e-4540-be9d-9491fc4dbbcc', 4102488154549536, 'command.received', 'os/root', NULL, NULL, NULL, NULL, '{"action":null,"actor":"os/root","at_us":4102488154549536,"cluster":null,"detail":{"key":"225710bc-a7ff-451c-b364-dc487ccc7f54","line":"requests","via":"cli"},"event_id":"14afe4cf-080e-4540-be9d-9491fc4dbbcc","kind":"command.received","outcome":null,"request_id":null,"seq":55,"v":1}', 'ddc3d49f231dc721804c327f8ccbe0ed3048055d57cace7741e9aad75fee415a', '88e8f65ee98331a627f82c03f0b3d0885510450f9cc277f3a971808f712346fe');
INSERT INTO public.audit_event VALUES (1, 56, '0a1c19cd-829c-46a7-961a-57f8ed6b214b', 4102488154585787, 'command.answered', 'os/root', NULL, 'requests', NULL, 'note', '{"action":"requests","actor":"os/root","at_us":4102488154585787,"cluster":null,"detail":{"channel":null,"key":"225710bc-a7ff-451c-b364-dc487ccc7f54","line":"requests","name":"operator","outputs":[],"said":"Requests that are not over: 2","took_us":89992,"verb":"list","via":"cli"},"event_id":"0a1c19cd-829c-46a7-961a-57f8ed6b214b","kind":"command.answered","outcome":"note","request_id":null,"seq":56,"v":1}', '88e8f65ee98331a627f82c03f0b3d0885510450f9cc277f3a971808f712346fe', '00a5399679419c64da9367fc3d6dc6831e1dc1e9ee4c5a6ce823ccd02ab2b77f');
INSERT INTO public.audit_event VALUES (1, 57, '5f58159e-aa60-47b9-92f3-e30fb63874e3', 4102488154588981, 'audit.exported', 'os/root', NULL, NULL, NULL, 'exported', '{"action":null,"actor":"os/root","at_us":4102488154588981,"cluster":null,"detail":{"file":"export.jsonl","filters":[],"format":"jsonl","mine":false,"output":false},"event_id":"5f58159e-aa60-47b9-92f3-e30fb63874e3","kind":"audit.exported","outcome":"exported","request_id":null,"seq":57,"v":1}', '00a5399679419c64da9367fc3d6dc6831e1dc1e9ee4c5a6ce823ccd02ab2b77f', 'b1eb9b3bae3549484f029f517ee57fbbfd190b1ccd47d1c8adc9c30e31345402');
INSERT INTO public.audit_event VALUES (1, 58, 'd6ff8013-e9cb-4cca-9a96-bff9b7c2f1fe', 4102488154589324, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488154589324,"cluster":null,"detail":{"problem":null,"what":"verify"},"event_id":"d6ff8013-e9cb-4cca-9a96-bff9b7c2f1fe","kind":"audit.read","outcome":"answered","request_id":null,"seq":58,"v":1}', 'b1eb9b3bae3549484f029f517ee57fbbfd190b1ccd47d1c8adc9c30e31345402', '68732232ef3e02bd30a384cfe755b97dd6a92f0b5f05dd9f592f96a53fdb4f78');
INSERT INTO public.audit_event VALUES (1, 59, 'b0092c07-b78d-42fa-9703-9facfe4385cd', 4102488154599601, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488154599601,"cluster":null,"detail":{"what":"list"},"event_id":"b0092c07-b78d-42fa-9703-9facfe4385cd","kind":"audit.read","outcome":"answered","request_id":null,"seq":59,"v":1}', '68732232ef3e02bd30a384cfe755b97dd6a92f0b5f05dd9f592f96a53fdb4f78', 'bb93c65ea1dbc08e2ae3b9ee5f24bf42355460e632422068565f324ebe79ba2c');
INSERT INTO public.audit_head VALUES (1, 59, 'bb93c65ea1dbc08e2ae3b9ee5f24bf42355460e632422068565f324ebe79ba2c', 4102488154599601);
INSERT INTO public.card VALUES ('mey6yb8haq', 'U0CAROL', 'D0CAROL', '1798168889.000008', 2, 4102488092855518, 4102488152855515, 0);
INSERT INTO public.card VALUES ('mey6yb8haq', 'C0OPS', 'C0OPS', '1798168889.000010', 2, 4102488092864274, 4102488152864271, 0);
INSERT INTO public.card VALUES ('mey6yb8haq', 'U0BOB', 'D0BOB', '1798168889.000009', 2, 4102488092869642, 4102488152869640, 0);
INSERT INTO public.card VALUES ('d73qatpcfw', 'C0OPS', 'C0OPS', '1798168876.000004', 6, 4102488003622697, NULL, 0);
INSERT INTO public.card VALUES ('d73qatpcfw', 'U0BOB', 'D0BOB', '1798168876.000002', 6, 4102488003629648, NULL, 0);
INSERT INTO public.card VALUES ('d73qatpcfw', 'U0CAROL', 'D0CAROL', '1798168876.000003', 6, 4102488003629502, NULL, 0);
INSERT INTO public.card VALUES ('czcsedb78e', 'U0BOB', 'D0BOB', '1798168883.000013', 6, 4102488008584457, NULL, 0);
INSERT INTO public.card VALUES ('czcsedb78e', 'U0CAROL', 'D0CAROL', '1798168883.000014', 6, 4102488008615606, NULL, 0);
INSERT INTO public.card VALUES ('czcsedb78e', 'C0OPS', 'C0OPS', '1798168883.000016', 6, 4102488008615795, NULL, 0);
INSERT INTO public.card VALUES ('8rsr2zx8rt', 'U0CAROL', 'D0CAROL', '1798168888.000002', 1, 4102488089921112, 4102488149921105, 0);
INSERT INTO public.card VALUES ('8rsr2zx8rt', 'C0NEW', 'C0NEW', '1798168888.000006', 1, 4102488089964868, 4102488149964862, 0);
INSERT INTO public.card VALUES ('8rsr2zx8rt', 'U0BOB', 'D0BOB', '1798168888.000004', 1, 4102488089947393, 4102488149947386, 0);
INSERT INTO public.draft VALUES ('T0LOCAL/U0ALICE', 'pve-new', '{"cluster": "pve-new", "channel": "C0NEW", "offer": {"hosts": {"new01": "", "new02": "", "new03": ""}, "networks": [{"network": "10.20.1.0/24", "is_management": false, "addresses": {"new01": "10.20.1.11", "new02": "10.20.1.12", "new03": "10.20.1.13"}, "interfaces": {"new01": "ens19", "new02": "ens19", "new03": "ens19"}}, {"network": "10.20.2.0/24", "is_management": false, "addresses": {"new01": "10.20.2.11", "new02": "10.20.2.12", "new03": "10.20.2.13"}, "interfaces": {"new01": "ens20", "new02": "ens20", "new03": "ens20"}}, {"network": "10.20.0.0/24", "is_management": true, "addresses": {"new01": "10.20.0.11", "new02": "10.20.0.12", "new03": "10.20.0.13"}, "interfaces": {"new01": "vmbr0", "new02": "vmbr0", "new03": "vmbr0"}}], "silent": []}, "name": "pve-new", "hosts": ["new03", "new02"], "links": [], "reason": "", "ticket": "", "page": "networks"}', 4102488008927186);
INSERT INTO public.inbox VALUES (1, 'command/1.1798168875.00000000000000000000000000000001', '{"key": "command/1.1798168875.00000000000000000000000000000001", "line": "ha add 100", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488000648638, "channel": "C0OPS", "reply_url": "http://127.0.0.1:43559/response/R0000000001", "id": 0, "act": null, "replaces": false}
44ac97db986962333bdd2d79304dee429a11163ee26088ab330a7801e7e042cf', 4102488000648638, 4102488000710160, 4102488001124635, '2e1527105992494ba4caad5df935baf7');
INSERT INTO public.inbox VALUES (2, 'click/69d307755596d0f3d520f1fed1d824c39bbfbf27c8a70d8d65dde2cc1219e396', '{"key": "click/69d307755596d0f3d520f1fed1d824c39bbfbf27c8a70d8d65dde2cc1219e396", "line": "approve d73qatpcfw", "account": {"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}, "via": "slack", "at_us": 4102488001387234, "channel": "C0OPS", "reply_url": "http://127.0.0.1:43559/response/R0000000002", "id": 0, "act": {"deed": "approve", "request_id": "d73qatpcfw", "via": "button", "plan_hash": "53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f", "typed": "", "statement": "", "reason": ""}, "replaces": false}
35e26841397a560ee7ae702e905b65590a3c5379b928a98aafaedb5a91b3df32', 4102488001387234, 4102488001396840, 4102488001507481, '2e1527105992494ba4caad5df935baf7');
INSERT INTO public.inbox VALUES (5, 'command/5.1798168885.00000000000000000000000000000005', '{"key": "command/5.1798168885.00000000000000000000000000000005", "line": "wizard", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488008659196, "channel": "C0NEW", "reply_url": "http://127.0.0.1:43559/response/R0000000005", "id": 0, "act": null, "replaces": false}
797eab0709b5ec4fd5d8fd9107b4f7838da79af90f28705da742a5ae24698ab1', 4102488008659196, 4102488008663285, 4102488008832023, 'c3d4797196d44352814230eaa60d0acc');
INSERT INTO public.inbox VALUES (3, 'command/3.1798168882.00000000000000000000000000000003', '{"key": "command/3.1798168882.00000000000000000000000000000003", "line": "ha remove 100", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488005576814, "channel": "C0OPS", "reply_url": "http://127.0.0.1:43559/response/R0000000003", "id": 0, "act": null, "replaces": false}
211d863b4479fd554d81683dc64d0acf77fffa408bfdfdb8d62f1b15420c79c8', 4102488005576814, 4102488005590516, 4102488005990278, 'c3d4797196d44352814230eaa60d0acc');
INSERT INTO public.inbox VALUES (4, 'click/d3b898ba352caae13031073245d9cc84bd00b8ba7e32b71b492b9676de20c131', '{"key": "click/d3b898ba352caae13031073245d9cc84bd00b8ba7e32b71b492b9676de20c131", "line": "approve czcsedb78e", "account": {"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}, "via": "slack", "at_us": 4102488006289230, "channel": "C0OPS", "reply_url": "http://127.0.0.1:43559/response/R0000000004", "id": 0, "act": {"deed": "approve", "request_id": "czcsedb78e", "via": "button", "plan_hash": "b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8", "typed": "", "statement": "", "reason": ""}, "replaces": false}
f6718f6cd708360045c7603ff63a482b92f7aafbefe9441120e127f2fd97c854', 4102488006289230, 4102488006295535, 4102488006391701, 'c3d4797196d44352814230eaa60d0acc');
INSERT INTO public.inbox VALUES (6, 'command/1.1798168888.00000000000000000000000000000001', '{"key": "command/1.1798168888.00000000000000000000000000000001", "line": "create pve-new --node new01", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488089386103, "channel": "C0NEW", "reply_url": "http://127.0.0.1:36995/response/R0000000001", "id": 0, "act": null, "replaces": false}
5a6089ace540bbc354a38913113d2bd8851ca9c19fd68267198e1dd5f70a2778', 4102488089386103, 4102488089448111, 4102488089834205, 'dced8570f4fc4fd996bdf8561e8ec00f');
INSERT INTO public.inbox VALUES (8, 'click/2fcc54da8752cf1a57333873e9f7c338a41bff025729e8e9bc5d73bfaed7e0e2', '{"key": "click/2fcc54da8752cf1a57333873e9f7c338a41bff025729e8e9bc5d73bfaed7e0e2", "line": "approve mey6yb8haq", "account": {"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}, "via": "slack", "at_us": 4102488090631433, "channel": "C0OPS", "reply_url": "http://127.0.0.1:36995/response/R0000000003", "id": 0, "act": {"deed": "approve", "request_id": "mey6yb8haq", "via": "button", "plan_hash": "53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f", "typed": "", "statement": "", "reason": ""}, "replaces": false}
b8143a613bd3801ba960e5a344c5901736d85cb7deecaf90b64c6c212c4a8aff', 4102488090631433, 4102488090647226, 4102488090768573, 'dced8570f4fc4fd996bdf8561e8ec00f');
INSERT INTO public.inbox VALUES (7, 'command/2.1798168888.00000000000000000000000000000002', '{"key": "command/2.1798168888.00000000000000000000000000000002", "line": "ha add 100", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488090078916, "channel": "C0OPS", "reply_url": "http://127.0.0.1:36995/response/R0000000002", "id": 0, "act": null, "replaces": false}
1adae95de90dc9798a1d924ef045f98aafbe53019a1cf2a5f261cf2f0d201eb5', 4102488090078916, 4102488090099345, 4102488090356093, 'dced8570f4fc4fd996bdf8561e8ec00f');
INSERT INTO public.outbox VALUES (3, 'message', 'C0OPS#d73qatpcfw/U0ALICE', '{"text": "\u2705 OK \u00b7 HA keeps vm:100 started\nServices\nService  Name     Node   State    Asked for  Rules\nvm:100   qemu100  pve01  started  started    \u2013\n\u2192 /pve-cluster ha status\nAsk: ha status", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 HA keeps vm:100 started", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "Services", "style": {"bold": true}}]}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Service"}, {"type": "raw_text", "text": "Name"}, {"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "State"}, {"type": "raw_text", "text": "Asked for"}, {"type": "raw_text", "text": "Rules"}], [{"type": "raw_text", "text": "vm:100"}, {"type": "raw_text", "text": "qemu100"}, {"type": "raw_text", "text": "pve01"}, {"type": "raw_text", "text": "started"}, {"type": "raw_text", "text": "started"}, {"type": "raw_text", "text": "\u2013"}]]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 /pve-cluster ha status"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Ask: ha status", "emoji": false}, "value": "ha status --cluster pve-prod"}]}]}', 4102488002324761, 0, 4102488003589707, 4102488003686546, NULL);
INSERT INTO public.outbox VALUES (1, 'response', 'http://127.0.0.1:43559/response/R0000000001 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request d73qatpcfw waits for approval: Have HA of the cluster pve-prod keep vm:100 started. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster ha add 100", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request d73qatpcfw waits for approval: Have HA of the cluster pve-prod keep vm:100 started. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster ha add 100", "emoji": false}]}]}', 4102488000648638, 0, 4102488001173680, 4102488001253420, NULL);
INSERT INTO public.outbox VALUES (2, 'response', 'http://127.0.0.1:43559/response/R0000000002 C0OPS/U0BOB', '{"text": "\ud83d\udcac Votre voix est compt\u00e9e\nd73qatpcfw", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Votre voix est compt\u00e9e", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "d73qatpcfw", "emoji": false}]}]}', 4102488001387234, 0, 4102488001523473, 4102488001572791, NULL);
INSERT INTO public.outbox VALUES (5, 'message', 'C0OPS#d73qatpcfw/U0ALICE', '{"text": "\ud83d\udcac Receipt for request d73qatpcfw: event 17 is in checkpoint 2 of 18 events; the proof has 64 bytes. Save the lines below in a file and run verify_audit.py on it\n{\"body_sha256\":\"310df1c01c3a331c076cfc15dda7d370fd867ecf3adac4d0afc81be7a3eed014\",\"checkpoint\":{\"at_us\":4102488004172932,\"deployment\":\"5c327889-c1f3-4805-a0b0-ca0559cd89fb\",\"head_hash\":\"36957bda14dc4066a37929ccf4eab5766f37e0ea8d876bf534e7da7f6aa8d48b\",\"key_id\":\"ec857436f7b51600\",\"number\":2,\"root\":\"3cbe4424e238c649ec7fc765926845637d0709f5c3af608f750b916120e7f615\",\"signature\":\"04ecf6848e3cc8897fb0f3925865b40ce2080c0b2d2d22a2cea51c60223659dfc1034059f0972b3ee78698f782b59f7265da106be2f3f8ea670875208fa95407\",\"size\":18,\"v\":1},\"path\":[\"aba4b0f00c6fba8f8d860f78a7929d9d12a94cb8fd6c19f23c1b32b74f4ffb25\",\"85af3c4b9f92a79b344741a41cdc4719298687e90a067717aed15a82b834523e\"],\"prev_hash\":\"b33be34d350f458d097c0cc59e642bfd67483c0e97d5bae77effa60f979b5d89\",\"seq\":17,\"type\":\"receipt\",\"v\":1}", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Receipt for request d73qatpcfw: event 17 is in checkpoint 2 of 18 events; the proof has 64 bytes. Save the lines below in a file and run verify_audit.py on it"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_preformatted", "elements": [{"type": "text", "text": "{\"body_sha256\":\"310df1c01c3a331c076cfc15dda7d370fd867ecf3adac4d0afc81be7a3eed014\",\"checkpoint\":{\"at_us\":4102488004172932,\"deployment\":\"5c327889-c1f3-4805-a0b0-ca0559cd89fb\",\"head_hash\":\"36957bda14dc4066a37929ccf4eab5766f37e0ea8d876bf534e7da7f6aa8d48b\",\"key_id\":\"ec857436f7b51600\",\"number\":2,\"root\":\"3cbe4424e238c649ec7fc765926845637d0709f5c3af608f750b916120e7f615\",\"signature\":\"04ecf6848e3cc8897fb0f3925865b40ce2080c0b2d2d22a2cea51c60223659dfc1034059f0972b3ee78698f782b59f7265da106be2f3f8ea670875208fa95407\",\"size\":18,\"v\":1},\"path\":[\"aba4b0f00c6fba8f8d860f78a7929d9d12a94cb8fd6c19f23c1b32b74f4ffb25\",\"85af3c4b9f92a79b344741a41cdc4719298687e90a067717aed15a82b834523e\"],\"prev_hash\":\"b33be34d350f458d097c0cc59e642bfd67483c0e97d5bae77effa60f979b5d89\",\"seq\":17,\"type\":\"receipt\",\"v\":1}"}]}]}]}', 4102488005310187, 0, 4102488006023755, 4102488006178458, NULL);
INSERT INTO public.outbox VALUES (4, 'message', 'U0ALICE', '{"text": "\u2705 OK \u00b7 Request d73qatpcfw, Have HA of the cluster pve-prod keep vm:100 started \u2014 done. HA keeps vm:100 started", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2705 OK \u00b7 Request d73qatpcfw, Have HA of the cluster pve-prod keep vm:100 started \u2014 done. HA keeps vm:100 started"}]}]}]}', 4102488002351677, 0, 4102488003589707, 4102488003654601, NULL);
INSERT INTO public.outbox VALUES (7, 'response', 'http://127.0.0.1:43559/response/R0000000004 C0OPS/U0BOB', '{"text": "\ud83d\udcac Votre voix est compt\u00e9e\nczcsedb78e", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Votre voix est compt\u00e9e", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "czcsedb78e", "emoji": false}]}]}', 4102488006289230, 0, 4102488006407244, 4102488006446159, NULL);
INSERT INTO public.outbox VALUES (6, 'response', 'http://127.0.0.1:43559/response/R0000000003 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request czcsedb78e waits for approval: Have HA of the cluster pve-prod no longer look after vm:100. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster ha remove 100", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request czcsedb78e waits for approval: Have HA of the cluster pve-prod no longer look after vm:100. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster ha remove 100", "emoji": false}]}]}', 4102488005576814, 0, 4102488006023755, 4102488006153570, NULL);
INSERT INTO public.outbox VALUES (10, 'response', 'http://127.0.0.1:43559/response/R0000000005 C0NEW/U0ALICE', '{"text": "\ud83d\udcac Slack opens a form that leads to a new cluster. Elsewhere, build does the same\nNetwork       Used for           Addresses\n10.20.1.0/24  free for corosync  new01 10.20.1.11 (ens19), new02 10.20.1.12 (ens19), new03 10.20.1.13 (ens19)\n10.20.2.0/24  free for corosync  new01 10.20.2.11 (ens20), new02 10.20.2.12 (ens20), new03 10.20.2.13 (ens20)\n10.20.0.0/24  management         new01 10.20.0.11 (vmbr0), new02 10.20.0.12 (vmbr0), new03 10.20.0.13 (vmbr0)\n\u2192 /pve-cluster build NAME new01=10.20.1.11,10.20.2.11 new02=10.20.1.12,10.20.2.12 new03=10.20.1.13,10.20.2.13\npve-new \u00b7 /pve-cluster wizard", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Slack opens a form that leads to a new cluster. Elsewhere, build does the same", "emoji": false}}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Network"}, {"type": "raw_text", "text": "Used for"}, {"type": "raw_text", "text": "Addresses"}], [{"type": "raw_text", "text": "10.20.1.0/24"}, {"type": "raw_text", "text": "free for corosync"}, {"type": "raw_text", "text": "new01 10.20.1.11 (ens19), new02 10.20.1.12 (ens19), new03 10.20.1.13 (ens19)"}], [{"type": "raw_text", "text": "10.20.2.0/24"}, {"type": "raw_text", "text": "free for corosync"}, {"type": "raw_text", "text": "new01 10.20.2.11 (ens20), new02 10.20.2.12 (ens20), new03 10.20.2.13 (ens20)"}], [{"type": "raw_text", "text": "10.20.0.0/24"}, {"type": "raw_text", "text": "management"}, {"type": "raw_text", "text": "new01 10.20.0.11 (vmbr0), new02 10.20.0.12 (vmbr0), new03 10.20.0.13 (vmbr0)"}]]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 /pve-cluster build NAME new01=10.20.1.11,10.20.2.11 new02=10.20.1.12,10.20.2.12 new03=10.20.1.13,10.20.2.13"}]}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-new \u00b7 /pve-cluster wizard", "emoji": false}]}]}', 4102488008659196, 0, 4102488008848683, 4102488008891674, NULL);
INSERT INTO public.outbox VALUES (9, 'message', 'U0ALICE', '{"text": "\u2705 OK \u00b7 Request czcsedb78e, Have HA of the cluster pve-prod no longer look after vm:100 \u2014 done. HA no longer looks after vm:100", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2705 OK \u00b7 Request czcsedb78e, Have HA of the cluster pve-prod no longer look after vm:100 \u2014 done. HA no longer looks after vm:100"}]}]}]}', 4102488007200853, 0, 4102488008463313, 4102488008528452, NULL);
INSERT INTO public.outbox VALUES (8, 'message', 'C0OPS#czcsedb78e/U0ALICE', '{"text": "\u2705 OK \u00b7 HA no longer looks after vm:100\nServices\nService  Name  Node  State  Asked for  Rules\n\u2192 /pve-cluster ha status\nAsk: ha status", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 HA no longer looks after vm:100", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "Services", "style": {"bold": true}}]}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Service"}, {"type": "raw_text", "text": "Name"}, {"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "State"}, {"type": "raw_text", "text": "Asked for"}, {"type": "raw_text", "text": "Rules"}]]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 /pve-cluster ha status"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Ask: ha status", "emoji": false}, "value": "ha status --cluster pve-prod"}]}]}', 4102488007172351, 0, 4102488008463313, 4102488008548011, NULL);
INSERT INTO public.outbox VALUES (12, 'response', 'http://127.0.0.1:36995/response/R0000000001 C0NEW/U0ALICE', '{"text": "\ud83d\udcac Request 8rsr2zx8rt waits for approval: Create the cluster pve-new on new01, its first node, with the links 10.20.0.11. Needed: any full member but the requester\npve-new \u00b7 /pve-cluster create pve-new --node new01", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Request 8rsr2zx8rt waits for approval: Create the cluster pve-new on new01, its first node, with the links 10.20.0.11. Needed: any full member but the requester", "style": {"bold": true}}]}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-new \u00b7 /pve-cluster create pve-new --node new01", "emoji": false}]}]}', 4102488089386103, 0, 4102488089855090, 4102488089917987, NULL);
INSERT INTO public.outbox VALUES (14, 'response', 'http://127.0.0.1:36995/response/R0000000003 C0OPS/U0BOB', '{"text": "\ud83d\udcac Votre voix est compt\u00e9e\nmey6yb8haq", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Votre voix est compt\u00e9e", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "mey6yb8haq", "emoji": false}]}]}', 4102488090631433, 0, 4102488090787832, 4102488090810922, NULL);
INSERT INTO public.outbox VALUES (11, 'message', 'C0OPS#czcsedb78e/U0ALICE', '{"text": "\ud83d\udcac Receipt for request czcsedb78e: event 33 is in checkpoint 4 of 41 events; the proof has 160 bytes. Save the lines below in a file and run verify_audit.py on it\n{\"body_sha256\":\"203900d123b316eedc903f76ec64583ea2ed8f3bf7a727f536d5ea0a051f6e78\",\"checkpoint\":{\"at_us\":4102488088820159,\"deployment\":\"5c327889-c1f3-4805-a0b0-ca0559cd89fb\",\"head_hash\":\"988b97b19292b18aff9e4270cab22a43f535980f55cf88624db0787fc1a11fb7\",\"key_id\":\"ec857436f7b51600\",\"number\":4,\"root\":\"e1874c5e9043b44a69bdbe316dea74afa9903c8abaef261adc82bda3745c059b\",\"signature\":\"fa3ddfe160a0a079d9842a7153f708554a29789e73c15d74594b9f71369fa2f974dbe6b40e9afb191a91d15297fadec348036854c7a22986078c62f096599006\",\"size\":41,\"v\":1},\"path\":[\"75cfd3280f5b87e9f91de114554d67914dcd269b9e2b585be68b7a6991f968dc\",\"c2de0e99803f5d8c8fc5742f5e4e88fe416dc812fb4d85fd7f49b2a8a9d1a0f3\",\"f58e12b8bb881d268c754d251b92c525e21dab7c94685ae739a52aad02ba7376\",\"8e08351ef5b274427b7c79eb75409c80d1abbce34212ca22ee2ca5fcd314a7fc\",\"7820460ab2c973298f0651acf695f8dffc23e9fa1b02ebab748ddee68075f80f\"],\"prev_hash\":\"9e45dbfd4b4e8577ca6f2249ed1a42aa9290cebdf70eae466d3164d4473c90a3\",\"seq\":33,\"type\":\"receipt\",\"v\":1}", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Receipt for request czcsedb78e: event 33 is in checkpoint 4 of 41 events; the proof has 160 bytes. Save the lines below in a file and run verify_audit.py on it"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_preformatted", "elements": [{"type": "text", "text": "{\"body_sha256\":\"203900d123b316eedc903f76ec64583ea2ed8f3bf7a727f536d5ea0a051f6e78\",\"checkpoint\":{\"at_us\":4102488088820159,\"deployment\":\"5c327889-c1f3-4805-a0b0-ca0559cd89fb\",\"head_hash\":\"988b97b19292b18aff9e4270cab22a43f535980f55cf88624db0787fc1a11fb7\",\"key_id\":\"ec857436f7b51600\",\"number\":4,\"root\":\"e1874c5e9043b44a69bdbe316dea74afa9903c8abaef261adc82bda3745c059b\",\"signature\":\"fa3ddfe160a0a079d9842a7153f708554a29789e73c15d74594b9f71369fa2f974dbe6b40e9afb191a91d15297fadec348036854c7a22986078c62f096599006\",\"size\":41,\"v\":1},\"path\":[\"75cfd3280f5b87e9f91de114554d67914dcd269b9e2b585be68b7a6991f968dc\",\"c2de0e99803f5d8c8fc5742f5e4e88fe416dc812fb4d85fd7f49b2a8a9d1a0f3\",\"f58e12b8bb881d268c754d251b92c525e21dab7c94685ae739a52aad02ba7376\",\"8e08351ef5b274427b7c79eb75409c80d1abbce34212ca22ee2ca5fcd314a7fc\",\"7820460ab2c973298f0651acf695f8dffc23e9fa1b02ebab748ddee68075f80f\"],\"prev_hash\":\"9e45dbfd4b4e8577ca6f2249ed1a42aa9290cebdf70eae466d3164d4473c90a3\",\"seq\":33,\"type\":\"receipt\",\"v\":1}"}]}]}]}', 4102488089617829, 0, 4102488089855090, 4102488089952012, NULL);
INSERT INTO public.outbox VALUES (13, 'response', 'http://127.0.0.1:36995/response/R0000000002 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request mey6yb8haq waits for approval: Have HA of the cluster pve-prod keep vm:100 started. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster ha add 100", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request mey6yb8haq waits for approval: Have HA of the cluster pve-prod keep vm:100 started. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster ha add 100", "emoji": false}]}]}', 4102488090078916, 0, 4102488090380491, 4102488090448937, NULL);
INSERT INTO public.request VALUES ('d73qatpcfw', 'succeeded', 6, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"ha","after":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"before":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"fix":null,"level":"warning","text":{"en":"It is the first that HA keeps running: from then on pve01 resets itself 60 s after it has lost the quorum. The cluster survives 1 more failure before that","fr":"C''est la premi\u00e8re que la HA fait tourner\u00a0: d\u00e8s lors pve01 se r\u00e9initialise 60 s apr\u00e8s avoir perdu le quorum. Le cluster survit \u00e0 1 panne de plus avant cela"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"ha add 100","rests_on":{"armed":[],"cluster":"pve-prod","config_version":14,"guest":["pve01","qemu"],"ring":[1,2,3],"rules":[],"seen":null,"service":"vm:100","told":null,"votes":4},"risk":"destructive","statement":null,"steps":[{"argv":["ha-manager","add","vm:100","--state","started"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nis ''version of corosync.conf'' \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*config_version:[[:space:]]*//p'' | tail -n 1)\" 14\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 4\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 5\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000002 0x00000003''\nis ''what HA is told of it'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | sed -n ''/^vm: 100$/,/^$/p'' | awk ''{ s = \"started\" } $1 == \"state\" { w = $2 } END { print w ? w : s ? s : \"nothing\" }'')\" nothing\ncat /etc/pve/nodes/pve01/qemu-server/100.conf >/dev/null 2>&1 || { echo ''guest 100 is not on pve01'' >&2; exit 1; }\n","on":"pve01","secret":"","timeout_s":60,"title":{"en":"Tell HA to look after vm:100","fr":"Dire \u00e0 la HA de s''occuper de vm:100"}}],"undo":{"en":"Take it back with /pve-cluster ha remove vm:100","fr":"Revenir en arri\u00e8re avec /pve-cluster ha remove vm:100"},"v":1,"verb":"add","words":{"en":"Have HA of the cluster pve-prod keep vm:100 started","fr":"Faire garder vm:100 started par la HA du cluster pve-prod"}}', '53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488000764134, 4102502400764134, 4102488001421716, 4102488001421716, 4102488901421716, 4102488002301975, 1, 'vm:2378:59ee55', '', false, '', '', '{"en": "HA keeps vm:100 started", "fr": "La HA garde vm:100 started"}', NULL, 0, NULL);
INSERT INTO public.request VALUES ('czcsedb78e', 'succeeded', 6, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"ha","after":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"before":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"fix":null,"level":"note","text":{"en":"vm:100 stays as it is, running or not; if its node fails, nobody starts it elsewhere","fr":"vm:100 reste en l''\u00e9tat, en marche ou non ; si son n\u0153ud tombe, personne ne le d\u00e9marre ailleurs"}},{"blocks":false,"fix":null,"level":"note","text":{"en":"It is the last that HA has on pve01: ten minutes later its watchdog is let go","fr":"C''est le dernier que la HA ait sur pve01\u00a0: dix minutes apr\u00e8s, son watchdog est l\u00e2ch\u00e9"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"ha remove 100","rests_on":{"armed":["pve01"],"cluster":"pve-prod","config_version":14,"guest":["pve01","qemu"],"ring":[1,2,3],"rules":[],"seen":["pve01","started"],"service":"vm:100","told":"started","votes":4},"risk":"destructive","statement":null,"steps":[{"argv":["ha-manager","remove","vm:100"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nis ''version of corosync.conf'' \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*config_version:[[:space:]]*//p'' | tail -n 1)\" 14\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 4\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 5\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000002 0x00000003''\nis ''what HA is told of it'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | sed -n ''/^vm: 100$/,/^$/p'' | awk ''{ s = \"started\" } $1 == \"state\" { w = $2 } END { print w ? w : s ? s : \"nothing\" }'')\" started\ncat /etc/pve/nodes/pve01/qemu-server/100.conf >/dev/null 2>&1 || { echo ''guest 100 is not on pve01'' >&2; exit 1; }\n","on":"pve01","secret":"","timeout_s":60,"title":{"en":"Tell HA to let go of vm:100: the guest stays as it is","fr":"Dire \u00e0 la HA de l\u00e2cher vm:100\u00a0: la machine reste en l''\u00e9tat"}}],"undo":{"en":"Take it back with /pve-cluster ha add vm:100 --state started","fr":"Revenir en arri\u00e8re avec /pve-cluster ha add vm:100 --state started"},"v":1,"verb":"remove","words":{"en":"Have HA of the cluster pve-prod no longer look after vm:100","fr":"Ne plus faire surveiller vm:100 par la HA du cluster pve-prod"}}', 'b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488087613812, 4102502487613812, 4102488087968484, 4102488087968484, 4102488987968484, 4102488088798466, 1, 'vm:3891:ddf399', '', false, '', '', '{"en": "HA no longer looks after vm:100", "fr": "La HA ne s''occupe plus de vm:100"}', NULL, 0, NULL);
INSERT INTO public.request VALUES ('8rsr2zx8rt', 'pending', 1, 'pve-new', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0NEW', '{"action":"create","after":{"expected":1,"needed":1,"present":1,"quorate":true,"survives":0},"before":{"expected":0,"needed":0,"present":0,"quorate":false,"survives":0},"cluster":"pve-new","confirm":"","findings":[{"blocks":false,"fix":{"en":"Plan a second link on another network","fr":"Pr\u00e9voyez un second lien sur un autre r\u00e9seau"},"level":"note","text":{"en":"There is one link only: if its network fails, quorum is lost, and with HA the nodes reset","fr":"Il n''y a qu''un lien\u00a0: si son r\u00e9seau tombe, le quorum est perdu, et avec HA les n\u0153uds red\u00e9marrent"}},{"blocks":false,"fix":{"en":"Let UDP 5405-5412 pass between the nodes in every firewall; nc -zu proves nothing. Afterwards: corosync-cfgtool -n","fr":"Laissez passer UDP 5405-5412 entre les n\u0153uds dans chaque pare-feu ; nc -zu ne prouve rien. Ensuite\u00a0: corosync-cfgtool -n"},"level":"note","text":{"en":"Whether UDP 5405 passes cannot be seen before corosync runs at both ends","fr":"On ne peut voir si UDP 5405 passe avant que corosync tourne aux deux bouts"}},{"blocks":false,"fix":{"en":"Bring all of them up to date before the second one joins","fr":"Mettez-les tous \u00e0 jour avant que le deuxi\u00e8me rejoigne"},"level":"note","text":{"en":"new01 has corosync 3.1.9-pve2: before 3.1.10-pve3 one node that comes back with an outdated corosync.conf can hang /etc/pve on all of them, and with HA they all reset","fr":"new01 a corosync 3.1.9-pve2\u00a0: avant 3.1.10-pve3, un n\u0153ud qui revient avec un corosync.conf p\u00e9rim\u00e9 peut figer /etc/pve sur tous, et avec la HA tous red\u00e9marrent"}},{"blocks":false,"fix":null,"level":"note","text":{"en":"The name pve-new can never be changed, and must be the only one of its kind on the network","fr":"Le nom pve-new ne pourra jamais changer, et doit \u00eatre seul de son genre sur le r\u00e9seau"}}],"hosts":{"new01":{"fingerprint":"SHA256:knvBLZKsBGSuOXQhIt54gw9qadDrpIAhf39uQ2XNkZs","login":"root@127.0.0.1:29412"}},"line":"create pve-new --node new01","rests_on":{"address_of_its_name":"10.20.0.11","addresses":{"0":"10.20.0.11"},"cluster":"","clusters_of_others":{},"config_version":0,"node":"new01"},"risk":"destructive","statement":null,"steps":[{"argv":["pvecm","create","pve-new","--link0","10.20.0.11"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" new01\nfound=$(ls -d /etc/corosync/authkey /etc/corosync/corosync.conf /etc/pve/corosync.conf 2>/dev/null) || [ \"$?\" -eq 2 ]\n[ -z \"$found\" ] || { echo \"left of a cluster:\" $found >&2; exit 1; }\nsaid=$(cat /etc/pve/.members)\ncase $said in *''\"cluster\"''*) echo \"it is in a cluster\" >&2; exit 1 ;; *nodename*) ;; *) echo \"/etc/pve says nothing\" >&2; exit 1 ;; esac\ncode=0; corosync-quorumtool -siH >/dev/null 2>&1 || code=$?\n[ \"$code\" -eq 1 ] || { echo \"corosync runs\" >&2; exit 1; }\nip -j addr | tr -d '' '' | grep -qF ''\"local\":\"10.20.0.11\"'' || { echo \"address 10.20.0.11 is not here\" >&2; exit 1; }\n","marker":"Restart corosync and cluster filesystem","on":"new01","secret":"","timeout_s":120,"title":{"en":"Create the cluster pve-new: key, corosync.conf, restart of corosync and /etc/pve","fr":"Cr\u00e9er le cluster pve-new\u00a0: cl\u00e9, corosync.conf, red\u00e9marrage de corosync et de /etc/pve"}}],"undo":{"en":"As long as it is the only node and has no guests: /pve-cluster reset new01","fr":"Tant qu''il est seul et n''a pas de machines\u00a0: /pve-cluster reset new01"},"v":1,"verb":"create","words":{"en":"Create the cluster pve-new on new01, its first node, with the links 10.20.0.11","fr":"Cr\u00e9er le cluster pve-new sur new01, son premier n\u0153ud, avec les liens 10.20.0.11"}}', 'c4285f7e419c853d7de1ebe933e07a16e64ce1284df2384ffd80bff331bd5e8c', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488089744651, 4102502489744651, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495289744651);
INSERT INTO public.request VALUES ('mey6yb8haq', 'approved', 2, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"ha","after":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"before":{"expected":5,"needed":3,"present":4,"quorate":true,"survives":1},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"fix":null,"level":"warning","text":{"en":"It is the first that HA keeps running: from then on pve01 resets itself 60 s after it has lost the quorum. The cluster survives 1 more failure before that","fr":"C''est la premi\u00e8re que la HA fait tourner\u00a0: d\u00e8s lors pve01 se r\u00e9initialise 60 s apr\u00e8s avoir perdu le quorum. Le cluster survit \u00e0 1 panne de plus avant cela"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"ha add 100","rests_on":{"armed":[],"cluster":"pve-prod","config_version":14,"guest":["pve01","qemu"],"ring":[1,2,3],"rules":[],"seen":null,"service":"vm:100","told":null,"votes":4},"risk":"destructive","statement":null,"steps":[{"argv":["ha-manager","add","vm:100","--state","started"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nis ''version of corosync.conf'' \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*config_version:[[:space:]]*//p'' | tail -n 1)\" 14\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 4\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 5\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000002 0x00000003''\nis ''what HA is told of it'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | sed -n ''/^vm: 100$/,/^$/p'' | awk ''{ s = \"started\" } $1 == \"state\" { w = $2 } END { print w ? w : s ? s : \"nothing\" }'')\" nothing\ncat /etc/pve/nodes/pve01/qemu-server/100.conf >/dev/null 2>&1 || { echo ''guest 100 is not on pve01'' >&2; exit 1; }\n","on":"pve01","secret":"","timeout_s":60,"title":{"en":"Tell HA to look after vm:100","fr":"Dire \u00e0 la HA de s''occuper de vm:100"}}],"undo":{"en":"Take it back with /pve-cluster ha remove vm:100","fr":"Revenir en arri\u00e8re avec /pve-cluster ha remove vm:100"},"v":1,"verb":"add","words":{"en":"Have HA of the cluster pve-prod keep vm:100 started","fr":"Faire garder vm:100 started par la HA du cluster pve-prod"}}', '53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f', '{"approve_within_s":14400,"cooldown_s":60,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488090327220, 4102502490327220, 4102488090702833, 4102488150702833, 4102489050702833, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102489050702833);
INSERT INTO public.request_step VALUES ('d73qatpcfw', 0, 'done', 1, 'f1408ddb-ae88-45c3-b495-787c9a1fef24', 0, '', 4102488001773010, 4102488002127635);
INSERT INTO public.request_step VALUES ('czcsedb78e', 0, 'done', 1, 'f1408ddb-ae88-45c3-b495-787c9a1fef24', 0, '', 4102488088297458, 4102488088629463);
INSERT INTO public.request_step VALUES ('8rsr2zx8rt', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('mey6yb8haq', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_vote VALUES ('d73qatpcfw', 'T0LOCAL/U0BOB', 0, 'approve', '{"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}', 'bob', '53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f', 4102488001421716, 'button', '', '', '[]');
INSERT INTO public.request_vote VALUES ('czcsedb78e', 'T0LOCAL/U0BOB', 0, 'approve', '{"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}', 'bob', 'b607fd650ad260da2979ff1e6e0e4889dfe3cccb8a727190b8429064f2e398b8', 4102488087968484, 'button', '', '', '[]');
INSERT INTO public.request_vote VALUES ('mey6yb8haq', 'T0LOCAL/U0BOB', 0, 'approve', '{"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}', 'bob', '53429fb02b2c72a1f891dcbd3526ec7d8456613b8e7d49627d245bf999e7c20f', 4102488090702833, 'button', '', '', '[]');
INSERT INTO public.sight VALUES ('pve-prod', 4102488089143175, 0, '{"at_us": 4102488089143175, "verdicts": {"status": {"level": "warning", "text": {"en": "pve-prod has quorum: 4 of 5 votes. It survives 1 more failure", "fr": "pve-prod a le quorum\u00a0: 4 voix sur 5. Il supporte encore 1 panne", "values": {}, "is_literal": true}}, "links status": {"level": "bad", "text": {"en": "6 of 12 connections are down", "fr": "6 connexions sur 12 sont coup\u00e9es", "values": {}, "is_literal": true}}, "certs status": {"level": "bad", "text": {"en": "Not all certificates are in order; the first ends in 11 days (3 nodes)", "fr": "Tous les certificats ne sont pas en ordre ; le premier expire dans 11 jours (3 n\u0153uds)", "values": {}, "is_literal": true}}}, "troubles": [{"about": "off pve04", "level": "warning", "text": {"en": "pve04 is offline: it is not in the ring", "fr": "pve04 est hors ligne\u00a0: il n''est pas dans l''anneau", "values": {}, "is_literal": true}, "fix": {"en": "See whether pve04 has power and network", "fr": "Voyez si pve04 a du courant et du r\u00e9seau", "values": {}, "is_literal": true}, "by": "status"}, {"about": "ends pve02 pveproxy-ssl.pem", "level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem ends in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true}, "fix": {"en": "Renew it where it came from: pvecm never touches pveproxy-ssl.pem. To have ACME order one: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "fr": "Renouvelez-le l\u00e0 d''o\u00f9 il vient\u00a0: pvecm ne touche jamais \u00e0 pveproxy-ssl.pem. Pour qu''ACME en commande un\u00a0: /pve-cluster certs acme domain DOMAINE\u2026 --node pve02", "values": {}, "is_literal": true}, "by": "certs status"}], "mute": ["pve04"]}', '{"judged_us": 4102488089143175, "suspected": {}, "missed": [], "meant": [], "incidents": [{"began_us": 4102488089143175, "lines": [{"trouble": {"about": "off pve04", "level": "warning", "text": {"en": "pve04 is offline: it is not in the ring", "fr": "pve04 est hors ligne\u00a0: il n''est pas dans l''anneau", "values": {}, "is_literal": true}, "fix": {"en": "See whether pve04 has power and network", "fr": "Voyez si pve04 a du courant et du r\u00e9seau", "values": {}, "is_literal": true}, "by": "status"}, "since_us": 4102488000454996, "over_us": null}, {"trouble": {"about": "ends pve02 pveproxy-ssl.pem", "level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem ends in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true}, "fix": {"en": "Renew it where it came from: pvecm never touches pveproxy-ssl.pem. To have ACME order one: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "fr": "Renouvelez-le l\u00e0 d''o\u00f9 il vient\u00a0: pvecm ne touche jamais \u00e0 pveproxy-ssl.pem. Pour qu''ACME en commande un\u00a0: /pve-cluster certs acme domain DOMAINE\u2026 --node pve02", "values": {}, "is_literal": true}, "by": "certs status"}, "since_us": 4102488000454996, "over_us": null}], "verdict": {"en": "pve-prod has quorum: 4 of 5 votes. It survives 1 more failure", "fr": "pve-prod a le quorum\u00a0: 4 voix sur 5. Il supporte encore 1 panne", "values": {}, "is_literal": true}, "ts": "1798168888.000001", "is_told": true}]}');
SELECT pg_catalog.setval('public.inbox_id_seq', 8, true);
SELECT pg_catalog.setval('public.outbox_id_seq', 14, true);
SELECT pg_catalog.setval('public.procrastinate_events_id_seq', 4, true);
SELECT pg_catalog.setval('public.procrastinate_jobs_id_seq', 2, true);
SELECT pg_catalog.setval('public.procrastinate_periodic_defers_id_seq', 1, false);
SELECT pg_catalog.setval('public.procrastinate_workers_id_seq', 3, true);
ALTER TABLE ONLY public.alembic_version
    ADD CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num);
ALTER TABLE ONLY public.audit_anchor
    ADD CONSTRAINT pk_audit_anchor PRIMARY KEY (target);
ALTER TABLE ONLY public.audit_archive
    ADD CONSTRAINT pk_audit_archive PRIMARY KEY (to_seq);
ALTER TABLE ONLY public.audit_blob
    ADD CONSTRAINT pk_audit_blob PRIMARY KEY (digest);
ALTER TABLE ONLY public.audit_checkpoint
    ADD CONSTRAINT pk_audit_checkpoint PRIMARY KEY (number);
ALTER TABLE ONLY public.audit_event
    ADD CONSTRAINT pk_audit_event PRIMARY KEY (chain, seq);
ALTER TABLE ONLY public.audit_head
    ADD CONSTRAINT pk_audit_head PRIMARY KEY (chain);
ALTER TABLE ONLY public.card
    ADD CONSTRAINT pk_card PRIMARY KEY (request_id, place);
ALTER TABLE ONLY public.draft
    ADD CONSTRAINT pk_draft PRIMARY KEY (account, about);
ALTER TABLE ONLY public.feed
    ADD CONSTRAINT pk_feed PRIMARY KEY (name);
ALTER TABLE ONLY public.inbox
    ADD CONSTRAINT pk_inbox PRIMARY KEY (id);
ALTER TABLE ONLY public.outbox
    ADD CONSTRAINT pk_outbox PRIMARY KEY (id);
ALTER TABLE ONLY public.request
    ADD CONSTRAINT pk_request PRIMARY KEY (id);
ALTER TABLE ONLY public.request_step
    ADD CONSTRAINT pk_request_step PRIMARY KEY (request_id, number);
ALTER TABLE ONLY public.request_vote
    ADD CONSTRAINT pk_request_vote PRIMARY KEY (request_id, person, number);
ALTER TABLE ONLY public.sight
    ADD CONSTRAINT pk_sight PRIMARY KEY (cluster);
ALTER TABLE ONLY public.procrastinate_events
    ADD CONSTRAINT procrastinate_events_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.procrastinate_jobs
    ADD CONSTRAINT procrastinate_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.procrastinate_periodic_defers
    ADD CONSTRAINT procrastinate_periodic_defers_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.procrastinate_periodic_defers
    ADD CONSTRAINT procrastinate_periodic_defers_unique UNIQUE (task_name, periodic_id, defer_timestamp);
ALTER TABLE ONLY public.procrastinate_workers
    ADD CONSTRAINT procrastinate_workers_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.audit_event
    ADD CONSTRAINT uq_audit_event_chain_prev_hash UNIQUE (chain, prev_hash);
ALTER TABLE ONLY public.audit_event
    ADD CONSTRAINT uq_audit_event_event_id UNIQUE (event_id);
ALTER TABLE ONLY public.inbox
    ADD CONSTRAINT uq_inbox_dedupe_key UNIQUE (dedupe_key);
CREATE INDEX idx_procrastinate_jobs_worker_not_null ON public.procrastinate_jobs USING btree (worker_id) WHERE ((worker_id IS NOT NULL) AND (status = 'doing'::public.procrastinate_job_status));
CREATE INDEX idx_procrastinate_workers_last_heartbeat ON public.procrastinate_workers USING btree (last_heartbeat);
CREATE INDEX ix_audit_blob_request_id ON public.audit_blob USING btree (request_id);
CREATE INDEX ix_audit_event_action_at_us_seq ON public.audit_event USING btree (action, at_us, seq);
CREATE INDEX ix_audit_event_actor_at_us_seq ON public.audit_event USING btree (actor, at_us, seq);
CREATE INDEX ix_audit_event_at_us_seq ON public.audit_event USING btree (at_us, seq);
CREATE INDEX ix_audit_event_cluster_at_us_seq ON public.audit_event USING btree (cluster, at_us, seq);
CREATE INDEX ix_audit_event_kind_at_us_seq ON public.audit_event USING btree (kind, at_us, seq);
CREATE INDEX ix_audit_event_outcome_at_us_seq ON public.audit_event USING btree (outcome, at_us, seq);
CREATE INDEX ix_audit_event_request ON public.audit_event USING btree (request_id, seq) WHERE (request_id IS NOT NULL);
CREATE INDEX ix_card_due ON public.card USING btree (due_us) WHERE (due_us IS NOT NULL);
CREATE INDEX ix_inbox_done_us ON public.inbox USING btree (done_us);
CREATE INDEX ix_inbox_waiting ON public.inbox USING btree (id) WHERE (done_us IS NULL);
CREATE INDEX ix_outbox_done_us ON public.outbox USING btree (done_us);
CREATE INDEX ix_outbox_waiting ON public.outbox USING btree (due_us) WHERE (done_us IS NULL);
CREATE INDEX ix_request_person_created_us ON public.request USING btree (person, created_us);
CREATE INDEX ix_request_state_created_us ON public.request USING btree (state, created_us);
CREATE INDEX ix_request_timer ON public.request USING btree (timer_us) WHERE (timer_us IS NOT NULL);
CREATE INDEX procrastinate_events_job_id_fkey_v1 ON public.procrastinate_events USING btree (job_id);
CREATE INDEX procrastinate_jobs_id_lock_idx_v1 ON public.procrastinate_jobs USING btree (id, lock) WHERE (status = ANY (ARRAY['todo'::public.procrastinate_job_status, 'doing'::public.procrastinate_job_status]));
CREATE UNIQUE INDEX procrastinate_jobs_lock_idx_v1 ON public.procrastinate_jobs USING btree (lock) WHERE (status = 'doing'::public.procrastinate_job_status);
CREATE INDEX procrastinate_jobs_priority_idx_v1 ON public.procrastinate_jobs USING btree (priority DESC, id) WHERE (status = 'todo'::public.procrastinate_job_status);
CREATE INDEX procrastinate_jobs_queue_name_idx_v1 ON public.procrastinate_jobs USING btree (queue_name);
CREATE UNIQUE INDEX procrastinate_jobs_queueing_lock_idx_v1 ON public.procrastinate_jobs USING btree (queueing_lock) WHERE (status = 'todo'::public.procrastinate_job_status);
CREATE INDEX procrastinate_periodic_defers_job_id_fkey_v1 ON public.procrastinate_periodic_defers USING btree (job_id);
CREATE UNIQUE INDEX uq_request_busy_cluster ON public.request USING btree (cluster) WHERE ((state)::text = ANY ((ARRAY['indeterminate'::character varying, 'running'::character varying])::text[]));
CREATE UNIQUE INDEX uq_request_unreviewed_glass ON public.request USING btree (by_glass) WHERE (by_glass AND (reviewed_by = ''::text));
CREATE TRIGGER audit_archive_next BEFORE INSERT ON public.audit_archive FOR EACH ROW EXECUTE FUNCTION public.audit_archive_is_next();

ALTER TABLE public.audit_archive ENABLE ALWAYS TRIGGER audit_archive_next;
CREATE TRIGGER audit_archive_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON public.audit_archive FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.audit_archive ENABLE ALWAYS TRIGGER audit_archive_only_appended;
CREATE TRIGGER audit_blob_erased BEFORE UPDATE ON public.audit_blob FOR EACH ROW EXECUTE FUNCTION public.audit_blob_is_erased();

ALTER TABLE public.audit_blob ENABLE ALWAYS TRIGGER audit_blob_erased;
CREATE TRIGGER audit_blob_permanent BEFORE DELETE OR TRUNCATE ON public.audit_blob FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.audit_blob ENABLE ALWAYS TRIGGER audit_blob_permanent;
CREATE TRIGGER audit_checkpoint_next BEFORE INSERT ON public.audit_checkpoint FOR EACH ROW EXECUTE FUNCTION public.audit_checkpoint_is_next();

ALTER TABLE public.audit_checkpoint ENABLE ALWAYS TRIGGER audit_checkpoint_next;
CREATE TRIGGER audit_checkpoint_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON public.audit_checkpoint FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.audit_checkpoint ENABLE ALWAYS TRIGGER audit_checkpoint_only_appended;
CREATE TRIGGER audit_event_archived BEFORE DELETE ON public.audit_event FOR EACH ROW EXECUTE FUNCTION public.audit_event_is_archived();

ALTER TABLE public.audit_event ENABLE ALWAYS TRIGGER audit_event_archived;
CREATE TRIGGER audit_event_next BEFORE INSERT ON public.audit_event FOR EACH ROW EXECUTE FUNCTION public.audit_event_is_next();

ALTER TABLE public.audit_event ENABLE ALWAYS TRIGGER audit_event_next;
CREATE TRIGGER audit_event_only_appended BEFORE UPDATE OR TRUNCATE ON public.audit_event FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.audit_event ENABLE ALWAYS TRIGGER audit_event_only_appended;
CREATE TRIGGER audit_head_following BEFORE UPDATE ON public.audit_head FOR EACH ROW EXECUTE FUNCTION public.audit_head_follows();

ALTER TABLE public.audit_head ENABLE ALWAYS TRIGGER audit_head_following;
CREATE TRIGGER audit_head_permanent BEFORE INSERT OR DELETE OR TRUNCATE ON public.audit_head FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.audit_head ENABLE ALWAYS TRIGGER audit_head_permanent;
CREATE TRIGGER procrastinate_jobs_notify_queue_job_aborted_v1 AFTER UPDATE OF abort_requested ON public.procrastinate_jobs FOR EACH ROW WHEN (((old.abort_requested = false) AND (new.abort_requested = true) AND (new.status = 'doing'::public.procrastinate_job_status))) EXECUTE FUNCTION public.procrastinate_notify_queue_abort_job_v1();
CREATE TRIGGER procrastinate_jobs_notify_queue_job_inserted_v1 AFTER INSERT ON public.procrastinate_jobs FOR EACH ROW WHEN ((new.status = 'todo'::public.procrastinate_job_status)) EXECUTE FUNCTION public.procrastinate_notify_queue_job_inserted_v1();
CREATE TRIGGER procrastinate_trigger_abort_requested_events_v1 AFTER UPDATE OF abort_requested ON public.procrastinate_jobs FOR EACH ROW WHEN ((new.abort_requested = true)) EXECUTE FUNCTION public.procrastinate_trigger_abort_requested_events_procedure_v1();
CREATE TRIGGER procrastinate_trigger_delete_jobs_v1 BEFORE DELETE ON public.procrastinate_jobs FOR EACH ROW EXECUTE FUNCTION public.procrastinate_unlink_periodic_defers_v1();
CREATE TRIGGER procrastinate_trigger_scheduled_events_v1 AFTER INSERT OR UPDATE ON public.procrastinate_jobs FOR EACH ROW WHEN (((new.scheduled_at IS NOT NULL) AND (new.status = 'todo'::public.procrastinate_job_status))) EXECUTE FUNCTION public.procrastinate_trigger_function_scheduled_events_v1();
CREATE TRIGGER procrastinate_trigger_status_events_insert_v1 AFTER INSERT ON public.procrastinate_jobs FOR EACH ROW WHEN ((new.status = 'todo'::public.procrastinate_job_status)) EXECUTE FUNCTION public.procrastinate_trigger_function_status_events_insert_v1();
CREATE TRIGGER procrastinate_trigger_status_events_update_v1 AFTER UPDATE OF status ON public.procrastinate_jobs FOR EACH ROW EXECUTE FUNCTION public.procrastinate_trigger_function_status_events_update_v1();
CREATE TRIGGER request_bytes BEFORE UPDATE ON public.request FOR EACH ROW EXECUTE FUNCTION public.request_bytes_stay();

ALTER TABLE public.request ENABLE ALWAYS TRIGGER request_bytes;
CREATE TRIGGER request_permanent BEFORE DELETE OR TRUNCATE ON public.request FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.request ENABLE ALWAYS TRIGGER request_permanent;
CREATE TRIGGER request_vote_only_appended BEFORE DELETE OR UPDATE OR TRUNCATE ON public.request_vote FOR EACH STATEMENT EXECUTE FUNCTION public.audit_refuse();

ALTER TABLE public.request_vote ENABLE ALWAYS TRIGGER request_vote_only_appended;
ALTER TABLE ONLY public.card
    ADD CONSTRAINT fk_card_request_id_request FOREIGN KEY (request_id) REFERENCES public.request(id);
ALTER TABLE ONLY public.request_step
    ADD CONSTRAINT fk_request_step_request_id_request FOREIGN KEY (request_id) REFERENCES public.request(id);
ALTER TABLE ONLY public.request_vote
    ADD CONSTRAINT fk_request_vote_request_id_request FOREIGN KEY (request_id) REFERENCES public.request(id);
ALTER TABLE ONLY public.procrastinate_events
    ADD CONSTRAINT procrastinate_events_job_id_fkey FOREIGN KEY (job_id) REFERENCES public.procrastinate_jobs(id) ON DELETE CASCADE;
ALTER TABLE ONLY public.procrastinate_jobs
    ADD CONSTRAINT procrastinate_jobs_worker_id_fkey FOREIGN KEY (worker_id) REFERENCES public.procrastinate_workers(id) ON DELETE SET NULL;
ALTER TABLE ONLY public.procrastinate_periodic_defers
    ADD CONSTRAINT procrastinate_periodic_defers_job_id_fkey FOREIGN KEY (job_id) REFERENCES public.procrastinate_jobs(id);
