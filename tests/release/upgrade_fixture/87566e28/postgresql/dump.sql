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
CREATE FUNCTION public.request_link_stays() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
  IF (NEW.parent_id, NEW.position) IS DISTINCT FROM (OLD.parent_id, OLD.position) THEN
    RAISE EXCEPTION 'request: the link to a rollout is immutable';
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
CREATE TABLE public.open_measures (
    cluster character varying(64) NOT NULL,
    version bigint NOT NULL,
    seq bigint NOT NULL,
    record text NOT NULL
);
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
    parent_id character varying(20) DEFAULT ''::character varying NOT NULL,
    "position" integer DEFAULT 0 NOT NULL,
    is_background boolean DEFAULT false NOT NULL,
    CONSTRAINT ck_request_state CHECK (((state)::text = ANY ((ARRAY['aborted'::character varying, 'active'::character varying, 'approved'::character varying, 'cancelled'::character varying, 'denied'::character varying, 'expired'::character varying, 'failed'::character varying, 'indeterminate'::character varying, 'pending'::character varying, 'reconciled'::character varying, 'refused'::character varying, 'running'::character varying, 'succeeded'::character varying, 'superseded'::character varying])::text[])))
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
CREATE TABLE public.snooze (
    cluster character varying(64) NOT NULL,
    kind character varying(16) NOT NULL,
    about text NOT NULL,
    code text NOT NULL,
    level character varying(16) NOT NULL,
    name text NOT NULL,
    reason text NOT NULL,
    since_us bigint NOT NULL,
    until_us bigint NOT NULL
);
ALTER TABLE ONLY public.inbox ALTER COLUMN id SET DEFAULT nextval('public.inbox_id_seq'::regclass);
ALTER TABLE ONLY public.outbox ALTER COLUMN id SET DEFAULT nextval('public.outbox_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_events ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_events_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_jobs ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_jobs_id_seq'::regclass);
ALTER TABLE ONLY public.procrastinate_periodic_defers ALTER COLUMN id SET DEFAULT nextval('public.procrastinate_periodic_defers_id_seq'::regclass);
INSERT INTO public.alembic_version VALUES ('0017');
INSERT INTO public.audit_anchor VALUES ('receipts', 24, 0, 0, NULL);
INSERT INTO public.audit_blob VALUES ('5eb0ec9fb4ed76d3d0b2d033cdaed28e80900f0c9b51e8ff2d9452feee0caf08', '926fd2n6ax', 0, '\xba0ea0db66757bbbc5a6915f9cef763b', '\x', NULL);
INSERT INTO public.audit_blob VALUES ('5f99bebeb0274aed2a2deff2be840a7ea9b16816578ceeb7b3e1f61d2ab8af53', 'ehjdqnx7ud', 72, '\xd2880a29611415daf7f4e756e0e4eeba', '\x73746172746564207461736b20555049443a70766530313a30303030313338383a30303037303943393a36423339353335343a767a64756d703a3130323a726f6f744070616d3a0a', NULL);
INSERT INTO public.audit_checkpoint VALUES (1, '7f3fc91c-031d-48b2-a95d-f927bdb8cb72', 7, '3ab52f413a579aafb875252862e3dc40dae54ed9c66c66f14d9727fd5d495b68', 'f309dec40ba8abd421b42c7435d94949c0760142c9d71fedd2107e277c24465d', 4102488000784018, 'ec857436f7b51600', '44ed6403f27458b38b2cfd91789119b7b17393543bc46e4a5cc223033954425d62e1b3ccf06ce649603d082b4f695e411a2428cc25d4d46e2bf11384829def03', '["437a8c71017ab33a3a77728a01de8b8610a54c94a711810f4f73f4ac37388050", "52fa294c0d41680d671a96989eed416bf994e318c5d9589baf3fb103744ba5fd", "3c1b5107a1e89cfa8a2e5f50b08d2701f0ae8236684d46002f3e78be7fcf5885"]');
INSERT INTO public.audit_checkpoint VALUES (2, '7f3fc91c-031d-48b2-a95d-f927bdb8cb72', 24, '603901f8a06def42740a9770280ac63517bf42138936a9336d0329dfbe748c56', '1b5668c5216ac095cf752fdb4cbe26b3bf4e7080daed2b4129a5e6cf570daff0', 4102488006391873, 'ec857436f7b51600', 'ef53efb3290321421dc3e2a814c2408dab04d680e378f8d1039cc05dceb0ff7f4cee91da17ab2a288855c1115b0a7de4a536ca300e86918921195c63a1589004', '["11f53ef83b7e64eb4359241aa09d7ff00d7e7fc98dfd07a2ec31bf830b524b14", "3ecf0b81b6250f16e5f023ac5bc8674f17290ff2b9e0b2af2a3cc29da42c369d"]');
INSERT INTO public.audit_checkpoint VALUES (3, '7f3fc91c-031d-48b2-a95d-f927bdb8cb72', 37, 'd65c9da59635932e97e2271bfd484d8ad8ddda69136e7be85fba5ff85b538036', 'fb251c16950fd1640404e940a93a67496af0b8ca6bcf13b47374acd8a9f9bd58', 4102488148695990, 'ec857436f7b51600', '9f5f5d6ae0eb59ffbdb5bb26400ba97153088735e6ce48b2c0caa8226a976cad634cd7b52dcd15c03988b4679b327c032b098ef14fa5949e0eac132c65ac1204', '["84abb4724c61605f5243e1ed7a321a017544e5b0c405dedb62fa91a6fde2a351", "31e557a6fc30e23725c97f5e30ae264b802663984ab368d4aed6106ca0a10b97", "b6e74b0a68eedd57124bd20e1e8686cd805b2e2dee5d2b8fb0cc594d69cd9118"]');
INSERT INTO public.audit_event VALUES (1, 1, '641da3c6-b789-4280-9e7b-1ebaa43f56ea', 4102488000000000, 'ledger.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000000000,"cluster":null,"detail":{"deployment":"7f3fc91c-031d-48b2-a95d-f927bdb8cb72","schema":"0017"},"event_id":"641da3c6-b789-4280-9e7b-1ebaa43f56ea","kind":"ledger.started","outcome":null,"request_id":null,"seq":1,"v":1}', '0000000000000000000000000000000000000000000000000000000000000000', 'fd9a5793fe9a5c8477d191317d5969eb7586ca019409fb6ac71ed7a8648809d8');
INSERT INTO public.audit_event VALUES (1, 2, '08c2e051-f9ee-4bdd-b8da-3b5b7c8a8cf5', 4102488000018960, 'config.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000018960,"cluster":null,"detail":{"changed":{"audit.digest_reads":{"before":null,"now":"True"},"audit.every_min":{"before":null,"now":"15"},"audit.former_keys":{"before":null,"now":"[]"},"audit.key":{"before":null,"now":"file:audit.key"},"audit.sign_promptly":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-new.bmc.new01.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-new.bmc.new01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new01.identity":{"before":null,"now":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a"},"clusters.pve-new.bmc.new01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new01.port":{"before":null,"now":"45595"},"clusters.pve-new.bmc.new01.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new01.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new02.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-new.bmc.new02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new02.identity":{"before":null,"now":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2"},"clusters.pve-new.bmc.new02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new02.port":{"before":null,"now":"40005"},"clusters.pve-new.bmc.new02.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new02.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new03.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-new.bmc.new03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new03.identity":{"before":null,"now":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855"},"clusters.pve-new.bmc.new03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new03.port":{"before":null,"now":"33347"},"clusters.pve-new.bmc.new03.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new03.user":{"before":null,"now":"admin"},"clusters.pve-new.channels":{"before":null,"now":"[C0NEW]"},"clusters.pve-new.default":{"before":null,"now":"False"},"clusters.pve-new.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 36437}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 38309}]"},"clusters.pve-new.protected_guests":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-new.qnetd.port":{"before":null,"now":"44907"},"clusters.pve-prod.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-prod.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-prod.bmc.pve01.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-prod.bmc.pve01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve01.identity":{"before":null,"now":"uuid:14febab0-a6e5-5817-96da-9663819897ae"},"clusters.pve-prod.bmc.pve01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve01.port":{"before":null,"now":"33217"},"clusters.pve-prod.bmc.pve01.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve01.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve02.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-prod.bmc.pve02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve02.identity":{"before":null,"now":"uuid:3b712774-7956-5f38-bb3e-911137f7b063"},"clusters.pve-prod.bmc.pve02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve02.port":{"before":null,"now":"33155"},"clusters.pve-prod.bmc.pve02.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve02.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve03.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-prod.bmc.pve03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve03.identity":{"before":null,"now":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839"},"clusters.pve-prod.bmc.pve03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve03.port":{"before":null,"now":"29418"},"clusters.pve-prod.bmc.pve03.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve03.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve04.fingerprint":{"before":null,"now":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94"},"clusters.pve-prod.bmc.pve04.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve04.identity":{"before":null,"now":"uuid:b575793b-13ef-591b-b146-a5284f781687"},"clusters.pve-prod.bmc.pve04.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve04.port":{"before":null,"now":"34723"},"clusters.pve-prod.bmc.pve04.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve04.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve04.user":{"before":null,"now":"admin"},"clusters.pve-prod.channels":{"before":null,"now":"[C0OPS]"},"clusters.pve-prod.default":{"before":null,"now":"True"},"clusters.pve-prod.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]"},"clusters.pve-prod.protected_guests":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-prod.qnetd.port":{"before":null,"now":"41283"},"clusters.pve-prod.watch.every_s":{"before":null,"now":"60"},"clusters.pve-prod.watch.hours":{"before":null,"now":""},"commands.restart-unit.argv":{"before":null,"now":"systemctl restart ''{unit}''"},"commands.restart-unit.check":{"before":null,"now":"systemctl is-active ''{unit}''"},"commands.restart-unit.description":{"before":null,"now":"Restart a systemd unit"},"commands.restart-unit.parameters":{"before":null,"now":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}"},"commands.restart-unit.timeout_s":{"before":null,"now":"200"},"http.host":{"before":null,"now":"127.0.0.1"},"http.port":{"before":null,"now":"0"},"reminders.first_h":{"before":null,"now":"8"},"reminders.then_every_h":{"before":null,"now":"24"},"slack.app_token":{"before":null,"now":"file:app_token"},"slack.base_url":{"before":null,"now":"http://127.0.0.1:41883/api/"},"slack.bot_token":{"before":null,"now":"file:bot_token"},"slack.language":{"before":null,"now":"en"},"slack.signing_secret":{"before":null,"now":"file:signing_secret"},"slack.teams":{"before":null,"now":"[]"},"slack.transport":{"before":null,"now":"socket"},"ssh.agent":{"before":null,"now":"False"},"ssh.connect_timeout_s":{"before":null,"now":"5"},"ssh.jump":{"before":null,"now":""},"ssh.keepalive_s":{"before":null,"now":"15"},"ssh.key":{"before":null,"now":"/proc/self/cwd/id_ed25519"},"ssh.known_hosts":{"before":null,"now":"/proc/self/cwd/known_hosts"},"ssh.login_timeout_s":{"before":null,"now":"10"},"ssh.max_sessions":{"before":null,"now":"8"},"ssh.reader":{"before":null,"now":"False"},"ssh.sudo":{"before":null,"now":"False"},"ssh.user":{"before":null,"now":"root"}},"is_first":true,"now":{"audit.digest_reads":"True","audit.every_min":"15","audit.former_keys":"[]","audit.key":"file:audit.key","audit.reading.everybody":"clusters","audit.reading.timezone":"UTC","audit.sign_promptly":"False","clusters.pve-new.backup_exempt.all":"False","clusters.pve-new.backup_exempt.guests":"[]","clusters.pve-new.backup_exempt.pools":"[]","clusters.pve-new.backup_exempt.tags":"[]","clusters.pve-new.bmc.new01.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-new.bmc.new01.host":"127.0.0.1","clusters.pve-new.bmc.new01.identity":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a","clusters.pve-new.bmc.new01.password":"file:bmc_password","clusters.pve-new.bmc.new01.port":"45595","clusters.pve-new.bmc.new01.protocol":"redfish","clusters.pve-new.bmc.new01.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new01.user":"admin","clusters.pve-new.bmc.new02.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-new.bmc.new02.host":"127.0.0.1","clusters.pve-new.bmc.new02.identity":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2","clusters.pve-new.bmc.new02.password":"file:bmc_password","clusters.pve-new.bmc.new02.port":"40005","clusters.pve-new.bmc.new02.protocol":"redfish","clusters.pve-new.bmc.new02.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new02.user":"admin","clusters.pve-new.bmc.new03.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-new.bmc.new03.host":"127.0.0.1","clusters.pve-new.bmc.new03.identity":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855","clusters.pve-new.bmc.new03.password":"file:bmc_password","clusters.pve-new.bmc.new03.port":"33347","clusters.pve-new.bmc.new03.protocol":"redfish","clusters.pve-new.bmc.new03.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new03.user":"admin","clusters.pve-new.channels":"[C0NEW]","clusters.pve-new.default":"False","clusters.pve-new.nodes":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 36437}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 38309}]","clusters.pve-new.protected_guests":"[]","clusters.pve-new.qnetd.fingerprints":"[]","clusters.pve-new.qnetd.host":"127.0.0.1","clusters.pve-new.qnetd.name":"qnetd","clusters.pve-new.qnetd.port":"44907","clusters.pve-prod.backup_exempt.all":"False","clusters.pve-prod.backup_exempt.guests":"[]","clusters.pve-prod.backup_exempt.pools":"[]","clusters.pve-prod.backup_exempt.tags":"[]","clusters.pve-prod.bmc.pve01.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-prod.bmc.pve01.host":"127.0.0.1","clusters.pve-prod.bmc.pve01.identity":"uuid:14febab0-a6e5-5817-96da-9663819897ae","clusters.pve-prod.bmc.pve01.password":"file:bmc_password","clusters.pve-prod.bmc.pve01.port":"33217","clusters.pve-prod.bmc.pve01.protocol":"redfish","clusters.pve-prod.bmc.pve01.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve01.user":"admin","clusters.pve-prod.bmc.pve02.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-prod.bmc.pve02.host":"127.0.0.1","clusters.pve-prod.bmc.pve02.identity":"uuid:3b712774-7956-5f38-bb3e-911137f7b063","clusters.pve-prod.bmc.pve02.password":"file:bmc_password","clusters.pve-prod.bmc.pve02.port":"33155","clusters.pve-prod.bmc.pve02.protocol":"redfish","clusters.pve-prod.bmc.pve02.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve02.user":"admin","clusters.pve-prod.bmc.pve03.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-prod.bmc.pve03.host":"127.0.0.1","clusters.pve-prod.bmc.pve03.identity":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839","clusters.pve-prod.bmc.pve03.password":"file:bmc_password","clusters.pve-prod.bmc.pve03.port":"29418","clusters.pve-prod.bmc.pve03.protocol":"redfish","clusters.pve-prod.bmc.pve03.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve03.user":"admin","clusters.pve-prod.bmc.pve04.fingerprint":"D4:28:F5:9B:3E:74:62:07:08:12:F4:31:82:67:95:AE:C3:B5:2A:3B:BA:09:5E:A6:12:5A:60:EA:89:A9:67:94","clusters.pve-prod.bmc.pve04.host":"127.0.0.1","clusters.pve-prod.bmc.pve04.identity":"uuid:b575793b-13ef-591b-b146-a5284f781687","clusters.pve-prod.bmc.pve04.password":"file:bmc_password","clusters.pve-prod.bmc.pve04.port":"34723","clusters.pve-prod.bmc.pve04.protocol":"redfish","clusters.pve-prod.bmc.pve04.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve04.user":"admin","clusters.pve-prod.channels":"[C0OPS]","clusters.pve-prod.default":"True","clusters.pve-prod.nodes":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]","clusters.pve-prod.protected_guests":"[]","clusters.pve-prod.qnetd.fingerprints":"[]","clusters.pve-prod.qnetd.host":"127.0.0.1","clusters.pve-prod.qnetd.name":"qnetd","clusters.pve-prod.qnetd.port":"41283","clusters.pve-prod.watch.every_s":"60","clusters.pve-prod.watch.hours":"","commands.restart-unit.argv":"systemctl restart ''{unit}''","commands.restart-unit.check":"systemctl is-active ''{unit}''","commands.restart-unit.description":"Restart a systemd unit","commands.restart-unit.parameters":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}","commands.restart-unit.timeout_s":"200","groups.operators.people":"[T0LOCAL/U0ALICE, T0LOCAL/U0BOB]","groups.operators.usergroups":"[]","http.host":"127.0.0.1","http.port":"0","people.operator.accounts":"[T0LOCAL/U0CAROL]","people.operator.logins":"[root]","policy":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}, {actions = [], approvals = [{count = 1, group = operators}], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = None, groups = [operators], hours = , reason = False, risks = [change, destructive], scheduled_hours = , self_confirm_routine = True, ticket = , typed = False}]","reminders.first_h":"8","reminders.then_every_h":"24","slack.app_token":"file:app_token","slack.base_url":"http://127.0.0.1:41883/api/","slack.bot_token":"file:bot_token","slack.language":"en","slack.signing_secret":"file:signing_secret","slack.teams":"[]","slack.transport":"socket","ssh.agent":"False","ssh.connect_timeout_s":"5","ssh.jump":"","ssh.keepalive_s":"15","ssh.key":"/proc/self/cwd/id_ed25519","ssh.known_hosts":"/proc/self/cwd/known_hosts","ssh.login_timeout_s":"10","ssh.max_sessions":"8","ssh.reader":"False","ssh.sudo":"False","ssh.user":"root"}},"event_id":"08c2e051-f9ee-4bdd-b8da-3b5b7c8a8cf5","kind":"config.changed","outcome":"changed","request_id":null,"seq":2,"v":1}', 'fd9a5793fe9a5c8477d191317d5969eb7586ca019409fb6ac71ed7a8648809d8', '33b34303c4f1a17ba0573fe20417d498fa8f514111b352d532a74397d05e1b6f');
INSERT INTO public.audit_event VALUES (1, 3, 'bc61f3e8-65a4-4cd7-a308-b6b5f7233ff9', 4102488000037434, 'policy.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000037434,"cluster":null,"detail":{"changed":{"audit.reading.everybody":{"before":null,"now":"clusters"},"audit.reading.timezone":{"before":null,"now":"UTC"},"groups.operators.people":{"before":null,"now":"[T0LOCAL/U0ALICE, T0LOCAL/U0BOB]"},"groups.operators.usergroups":{"before":null,"now":"[]"},"policy":{"before":null,"now":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}, {actions = [], approvals = [{count = 1, group = operators}], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = None, groups = [operators], hours = , reason = False, risks = [change, destructive], scheduled_hours = , self_confirm_routine = True, ticket = , typed = False}]"}}},"event_id":"bc61f3e8-65a4-4cd7-a308-b6b5f7233ff9","kind":"policy.changed","outcome":"changed","request_id":null,"seq":3,"v":1}', '33b34303c4f1a17ba0573fe20417d498fa8f514111b352d532a74397d05e1b6f', 'be24cb35091739ab84c90df6131e2f8afdc366bfacaeeafb84674cafca888ea7');
INSERT INTO public.audit_event VALUES (1, 4, '8310d42d-6704-4431-918d-b35910aaa9d2', 4102488000040448, 'person.linked', 'bot', NULL, NULL, NULL, 'linked', '{"action":null,"actor":"bot","at_us":4102488000040448,"cluster":null,"detail":{"changed":{"people.operator.accounts":{"before":null,"now":"[T0LOCAL/U0CAROL]"},"people.operator.logins":{"before":null,"now":"[root]"}},"person":"operator"},"event_id":"8310d42d-6704-4431-918d-b35910aaa9d2","kind":"person.linked","outcome":"linked","request_id":null,"seq":4,"v":1}', 'be24cb35091739ab84c90df6131e2f8afdc366bfacaeeafb84674cafca888ea7', '072910fcd98f9c7b984d76e3eb2541dee4c7e4995fcc863156f4e53515655a81');
INSERT INTO public.audit_event VALUES (1, 5, '59124826-1e88-45ea-b749-17f68b4e7e98', 4102488000053377, 'bot.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000053377,"cluster":null,"detail":{"clusters":["pve-new","pve-prod"]},"event_id":"59124826-1e88-45ea-b749-17f68b4e7e98","kind":"bot.started","outcome":null,"request_id":null,"seq":5,"v":1}', '072910fcd98f9c7b984d76e3eb2541dee4c7e4995fcc863156f4e53515655a81', '9a23311f6838292460ada68bb89246348c0723ca1f2177f0202bad3fb07479bd');
INSERT INTO public.audit_event VALUES (1, 6, '6f211897-aeaf-428a-8e46-8592ce3c1f55', 4102488000664453, 'clock.ahead', 'bot', NULL, NULL, NULL, 'ahead', '{"action":null,"actor":"bot","at_us":4102488000664453,"cluster":null,"detail":{"lead_us":2303569012839408},"event_id":"6f211897-aeaf-428a-8e46-8592ce3c1f55","kind":"clock.ahead","outcome":"ahead","request_id":null,"seq":6,"v":1}', '9a23311f6838292460ada68bb89246348c0723ca1f2177f0202bad3fb07479bd', '4dc0b5783b9eef62e0092c5dd1095d53dfd7b8209c8fe3609a77a90c40fdd942');
INSERT INTO public.audit_event VALUES (1, 7, '681412de-1891-49ae-bf50-3e72c3a410b5', 4102488000664453, 'audit.key_changed', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000664453,"cluster":null,"detail":{"before":null,"key_id":"ec857436f7b51600","public":"359400daf4d5f25f301229f3c3768686d0f68a3fcbf5654f6349ba881613e07a"},"event_id":"681412de-1891-49ae-bf50-3e72c3a410b5","kind":"audit.key_changed","outcome":null,"request_id":null,"seq":7,"v":1}', '4dc0b5783b9eef62e0092c5dd1095d53dfd7b8209c8fe3609a77a90c40fdd942', 'f309dec40ba8abd421b42c7435d94949c0760142c9d71fedd2107e277c24465d');
INSERT INTO public.audit_event VALUES (1, 8, '891645ba-316a-410c-aa9b-05a047b8adaa', 4102488000841572, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488000841572,"cluster":null,"detail":{"at_us":4102488000774516,"channel":"C0OPS","key":"command/1.1798918987.00000000000000000000000000000001","line":"tasks dismiss qmstart --reason \"test VM\"","via":"slack"},"event_id":"891645ba-316a-410c-aa9b-05a047b8adaa","kind":"command.received","outcome":null,"request_id":null,"seq":8,"v":1}', 'f309dec40ba8abd421b42c7435d94949c0760142c9d71fedd2107e277c24465d', '99e333432d1f8edd4d5d329dd9e217354d6c7dd7d4bb77ef74fa2ed5d4787637');
INSERT INTO public.audit_event VALUES (1, 9, 'dcab20fc-cbf9-4c87-b6f5-a59ae07289d4', 4102488001220189, 'task.dismissed', 'T0LOCAL/U0ALICE', 'pve-prod', 'tasks', NULL, 'dismissed', '{"action":"tasks","actor":"T0LOCAL/U0ALICE","at_us":4102488001220189,"cluster":"pve-prod","detail":{"name":"alice","reason":"test VM","seen":"qmstart 200 failed on pve02 0 min ago: \u201cstart failed: QEMU exited with code 1\u201d","upids":["UPID:pve02:00001388:0007A120:F486FFC0:qmstart:200:root@pam:"]},"event_id":"dcab20fc-cbf9-4c87-b6f5-a59ae07289d4","kind":"task.dismissed","outcome":"dismissed","request_id":null,"seq":9,"v":1}', '99e333432d1f8edd4d5d329dd9e217354d6c7dd7d4bb77ef74fa2ed5d4787637', '493452358b9f1d6c84c2e67102e6b762a50f29daf3288c2e17d249ff4fa12775');
INSERT INTO public.audit_event VALUES (1, 10, 'e4f40f3d-ec86-4aae-b2bc-5f0e5c652552', 4102488001493189, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'tasks', NULL, 'note', '{"action":"tasks","actor":"T0LOCAL/U0ALICE","at_us":4102488001493189,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/1.1798918987.00000000000000000000000000000001","line":"tasks dismiss qmstart --reason \"test VM\"","name":"alice","outputs":[{"argv":["digest","reads=5","unanswered=0","nonzero=3"],"bytes":2233,"exit":2,"node":"pve01","sha256":"1e8bed3326d1e17d2c161f8aedcf89a3cff13d05bdd34918a0211df99a713405","took_us":32052},{"argv":["digest","reads=4","unanswered=0","nonzero=2"],"bytes":3388,"exit":2,"node":"pve02","sha256":"d7c409c866f2f7644b5e35cd0e1b59337fa0cfac4056ca7ff3d143736e8622cc","took_us":42264},{"argv":["digest","reads=2","unanswered=0","nonzero=1"],"bytes":625,"exit":2,"node":"pve03","sha256":"ea1f1eae8507ef5252d8008db4d239cb8f4bc5a01aa638208e41d8350e545998","took_us":27650},{"argv":["digest","reads=2","unanswered=0","nonzero=1"],"bytes":554,"exit":2,"node":"pve04","sha256":"c44111c7b9fd2f36224df32204dc43bc9071a5a2daf4d579573579dbb57a5568","took_us":8345}],"said":"1 failure no longer warns. Dismissed by alice on 2100-01-01 12:00:01 UTC: \u201ctest VM\u201d","took_us":667218,"verb":"dismiss","via":"slack"},"event_id":"e4f40f3d-ec86-4aae-b2bc-5f0e5c652552","kind":"command.answered","outcome":"note","request_id":null,"seq":10,"v":1}', '493452358b9f1d6c84c2e67102e6b762a50f29daf3288c2e17d249ff4fa12775', '4a64e1d4dd60b6a7e49fe47e17f22cf922c8a302a401a68181815e85995f8755');
INSERT INTO public.audit_event VALUES (1, 11, '318a6309-6860-402b-8e01-50330b86caa3', 4102488001839977, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488001839977,"cluster":null,"detail":{"at_us":4102488001795292,"channel":"C0OPS","key":"command/2.1798918988.00000000000000000000000000000002","line":"guest snapshot 100 before","via":"slack"},"event_id":"318a6309-6860-402b-8e01-50330b86caa3","kind":"command.received","outcome":null,"request_id":null,"seq":11,"v":1}', '4a64e1d4dd60b6a7e49fe47e17f22cf922c8a302a401a68181815e85995f8755', 'e315e10435195e69dd2b12ed7d0ad529602178dc215e868fa9486d2cfda4e74a');
INSERT INTO public.audit_event VALUES (1, 12, 'f6c7e96f-86d4-4bba-b45f-b55a0404eff3', 4102488002357821, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', NULL, 'answered', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488002357821,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/2.1798918988.00000000000000000000000000000002","line":"guest snapshot 100 before","name":"alice","outputs":[{"argv":["digest","reads=54","unanswered=0","nonzero=13"],"bytes":22538,"exit":127,"node":"pve01","sha256":"039a13b77f205834a3eb82a07efa74286517218faacb32152a3837763e9793fc","took_us":29944},{"argv":["digest","reads=47","unanswered=0","nonzero=12"],"bytes":16508,"exit":127,"node":"pve02","sha256":"a19c6b5826f768d728abb3efc6c82425d7b4ef648859ea2f5d23549d1402d7aa","took_us":49050},{"argv":["digest","reads=46","unanswered=0","nonzero=11"],"bytes":16402,"exit":127,"node":"pve03","sha256":"f34d6fc96e51eb351be9ed0c6be2d2256a41c911d03af5f889b58d04b988dd35","took_us":39153},{"argv":["digest","reads=46","unanswered=0","nonzero=11"],"bytes":16312,"exit":127,"node":"pve04","sha256":"80d170cf5926b29d9aa3bab79753bc85881761b45b9f9692d70e0e5c5eaa0720","took_us":52087}],"said":"Request 926fd2n6ax is awaiting approval: Take snapshot before of VM 100 qemu100 on pve01. Needed: the requester","took_us":536413,"verb":"snapshot","via":"slack"},"event_id":"f6c7e96f-86d4-4bba-b45f-b55a0404eff3","kind":"command.answered","outcome":"answered","request_id":null,"seq":12,"v":1}', 'e315e10435195e69dd2b12ed7d0ad529602178dc215e868fa9486d2cfda4e74a', '9635f5db8400dccff672fa788ef64b9cb5e8a1f8d7d1c12c25ca87c89cccd587');
INSERT INTO public.audit_event VALUES (1, 13, 'd3d48c50-1a1f-4f03-8452-a1fd94d4ff90', 4102488002362532, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', '926fd2n6ax', 'pending', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488002362532,"cluster":"pve-prod","detail":{"approve_by_us":4102502402238185,"channel":"C0OPS","created_us":4102488002238185,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"@requester\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"guest\",\"after\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"before\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"guest.snapshot-pause\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"VM 100 qemu100 pauses for a moment while the snapshot is taken\",\"fr\":\"VM 100 qemu100 marque une br\\u00e8ve pause pendant la prise de l''instantan\\u00e9\"}},{\"blocks\":false,\"code\":\"policy.routine\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The policy treats this change as routine\",\"fr\":\"La politique consid\\u00e8re cette modification comme courante\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"guest snapshot 100 before\",\"rests_on\":{\"by_ha\":false,\"cluster\":\"pve-prod\",\"config_version\":14,\"description\":\"Requested by alice through pve-cluster-bot\",\"guest_lock\":\"\",\"guest_name\":\"qemu100\",\"guest_node\":\"pve01\",\"guest_status\":\"running\",\"guest_type\":\"qemu\",\"pending_options\":[],\"snapshot\":\"before\",\"vmid\":100},\"risk\":\"change\",\"statement\":null,\"steps\":[{\"argv\":[\"sh\",\"-c\",\"set -eu\\ntool=$1 id=$2 name=$3 description=$4\\nLC_ALL=C.UTF-8 \\\"$tool\\\" snapshot \\\"$id\\\" \\\"$name\\\" --description \\\"$description\\\"\\n\",\"snapshot-guest\",\"qm\",\"100\",\"before\",\"Requested by alice through pve-cluster-bot\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\\nis ''name of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\\\" qemu100\\nis ''lock of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\\\" ''''\\nmembers=$(cat /etc/pve/.members)\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"quorate\\\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\\nis ''HA''\\\"''\\\"''s entries for vm:100'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\\\" 0\\n\",\"key_commands\":[\"\\\"$tool\\\" snapshot \\\"$id\\\" \\\"$name\\\" --description \\\"$description\\\"\"],\"kill_on_timeout\":false,\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"VM 100 qemu100 is on pve01 under this name\",\"fr\":\"VM 100 qemu100 est sur pve01 sous ce nom\"}},{\"words\":{\"en\":\"it is not locked\",\"fr\":\"il n''est pas verrouill\\u00e9\"}},{\"words\":{\"en\":\"the cluster is quorate\",\"fr\":\"le cluster a le quorum\"}},{\"words\":{\"en\":\"it has not joined or left HA\",\"fr\":\"il n''a ni rejoint ni quitt\\u00e9 la HA\"}}],\"secret\":\"\",\"timeout_s\":1800,\"title\":{\"en\":\"Take snapshot before of VM 100 qemu100 on pve01\",\"fr\":\"Prendre l''instantan\\u00e9 before de VM 100 qemu100 sur pve01\"}}],\"undo\":{\"en\":\"Run /pve-cluster guest delsnapshot 100 before\",\"fr\":\"Lancez /pve-cluster guest delsnapshot 100 before\"},\"v\":1,\"verb\":\"snapshot\",\"words\":{\"en\":\"Take snapshot before of VM 100 qemu100 on pve01\",\"fr\":\"Prendre l''instantan\\u00e9 before de VM 100 qemu100 sur pve01\"}}","plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","reason":"","stamp":"efd6cfc09bf50003d6366d838edc5321b4a15062ded6488cc5753faf70d06814","ticket":""},"event_id":"d3d48c50-1a1f-4f03-8452-a1fd94d4ff90","kind":"request.created","outcome":"pending","request_id":"926fd2n6ax","seq":13,"v":1}', '9635f5db8400dccff672fa788ef64b9cb5e8a1f8d7d1c12c25ca87c89cccd587', 'a9c568e44d2c5b50d768a33c1312bb741b274186e14662fe92104f6779c196fd');
INSERT INTO public.audit_event VALUES (1, 14, '71b09bb7-25c7-450c-921c-34d627bb8044', 4102488002765391, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488002765391,"cluster":null,"detail":{"at_us":4102488002744895,"channel":"C0OPS","key":"click/6efe725e5f17586e22c82273dbca53549da6d23a3c6ff29fe8c0bd652279170c","line":"approve 926fd2n6ax","via":"slack"},"event_id":"71b09bb7-25c7-450c-921c-34d627bb8044","kind":"command.received","outcome":null,"request_id":null,"seq":14,"v":1}', 'a9c568e44d2c5b50d768a33c1312bb741b274186e14662fe92104f6779c196fd', 'cfd8a6bfef1761f375a9aac8ef96d3e59877c272e92adb8bcc319f23b5d4524d');
INSERT INTO public.audit_event VALUES (1, 15, 'e608d527-490a-4ce1-87fa-b9b3d2d1927b', 4102488002810105, 'vote.recorded', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', '926fd2n6ax', 'approve', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488002810105,"cluster":"pve-prod","detail":{"at_us":4102488002810105,"groups":["operators"],"name":"alice","number":0,"person":"T0LOCAL/U0ALICE","plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","stamp":"30bb8b3ada07cb45f13fd9d37bec9f71139180a0c94d19e59d148dc1d716d0cc","statement":"","typed":"","via":"button"},"event_id":"e608d527-490a-4ce1-87fa-b9b3d2d1927b","kind":"vote.recorded","outcome":"approve","request_id":"926fd2n6ax","seq":15,"v":1}', 'cfd8a6bfef1761f375a9aac8ef96d3e59877c272e92adb8bcc319f23b5d4524d', '83821bcf6cef7b3de226a96638098db92b8110cb0948d2294d3fe8632d7a172f');
INSERT INTO public.audit_event VALUES (1, 16, 'c48a7574-bfe8-4297-af0c-c302a889f178', 4102488002810105, 'request.approved', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', '926fd2n6ax', 'approved', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488002810105,"cluster":"pve-prod","detail":{"plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","set":{"approved_us":4102488002810105,"execute_by_us":4102488902810105,"not_before_us":4102488002810105,"why":null},"stamp":"56095c69edd64072b662c965442ded0e43a77da7f1610005756ce207c147ed59","why":null},"event_id":"c48a7574-bfe8-4297-af0c-c302a889f178","kind":"request.approved","outcome":"approved","request_id":"926fd2n6ax","seq":16,"v":1}', '83821bcf6cef7b3de226a96638098db92b8110cb0948d2294d3fe8632d7a172f', '0ec1325ec440604d8b82699e919489a7312dcd02cce6ac9a2fbfed7024c19a77');
INSERT INTO public.audit_event VALUES (1, 17, 'b2fc1c3e-eb16-4642-9168-39e7899c0f06', 4102488002967921, 'command.answered', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488002967921,"cluster":null,"detail":{"channel":"C0OPS","key":"click/6efe725e5f17586e22c82273dbca53549da6d23a3c6ff29fe8c0bd652279170c","line":"approve 926fd2n6ax","name":"alice","outputs":[],"said":"Your decision is recorded","took_us":212625,"verb":null,"via":"slack"},"event_id":"b2fc1c3e-eb16-4642-9168-39e7899c0f06","kind":"command.answered","outcome":"answered","request_id":null,"seq":17,"v":1}', '0ec1325ec440604d8b82699e919489a7312dcd02cce6ac9a2fbfed7024c19a77', '249350ec21d37f93c5f4b8abbaf0ce8992bd1ef72452e745c875472f43767c1b');
INSERT INTO public.audit_event VALUES (1, 18, '1e5badd4-9c5f-4f88-a5f6-6311c92a4fa0', 4102488003228388, 'run.claimed', 'bot', 'pve-prod', 'guest', '926fd2n6ax', 'running', '{"action":"guest","actor":"bot","at_us":4102488003228388,"cluster":"pve-prod","detail":{"plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","set":{"fence":1,"owner":"vm:8362:1e3d85","why":null},"stamp":"074b46f8cb824bd102779e48a384e5151bebfea2cd7c675cb9fad819cebab215","why":null},"event_id":"1e5badd4-9c5f-4f88-a5f6-6311c92a4fa0","kind":"run.claimed","outcome":"running","request_id":"926fd2n6ax","seq":18,"v":1}', '249350ec21d37f93c5f4b8abbaf0ce8992bd1ef72452e745c875472f43767c1b', '4c667de8f22110d25e21088415de520ad5d6c2ed9c97383965fe573c4130af1b');
INSERT INTO public.audit_event VALUES (1, 19, '1a44d303-87f9-49f2-8ec1-80e967f2a720', 4102488003290583, 'run.started', 'bot', 'pve-prod', 'guest', '926fd2n6ax', 'started', '{"action":"guest","actor":"bot","at_us":4102488003290583,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\ntool=$1 id=$2 name=$3 description=$4\nLC_ALL=C.UTF-8 \"$tool\" snapshot \"$id\" \"$name\" --description \"$description\"\n","snapshot-guest","qm","100","before","Requested by alice through pve-cluster-bot"],"boot_id":"0b555bb9-9722-4711-bd51-01b9da5a512f","fence":1,"guard_sha256":"f00b2da5f7bb8c3ff19d8efbbe4238677654652343fa00529eabcf4b05f08a39","node":"pve01","plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","stamp":"77923e9f007faa889fda2c12d9afe2b1ea619cb7edcaf5e98bdd47971ea5a466","started_us":4102488003290583,"step":0},"event_id":"1a44d303-87f9-49f2-8ec1-80e967f2a720","kind":"run.started","outcome":"started","request_id":"926fd2n6ax","seq":19,"v":1}', '4c667de8f22110d25e21088415de520ad5d6c2ed9c97383965fe573c4130af1b', '0f30e7de8c564e5b161a382f50132c576d55c918acf6710a3df8cbdaca5414a3');
INSERT INTO public.audit_event VALUES (1, 20, 'bca6cf5a-1bb6-441b-8382-98fb132d9ef7', 4102488003630918, 'run.finished', 'bot', 'pve-prod', 'guest', '926fd2n6ax', 'done', '{"action":"guest","actor":"bot","at_us":4102488003630918,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\ntool=$1 id=$2 name=$3 description=$4\nLC_ALL=C.UTF-8 \"$tool\" snapshot \"$id\" \"$name\" --description \"$description\"\n","snapshot-guest","qm","100","before","Requested by alice through pve-cluster-bot"],"exit":0,"fence":1,"finished_us":4102488003630918,"node":"pve01","output":{"bytes":0,"digest":"5eb0ec9fb4ed76d3d0b2d033cdaed28e80900f0c9b51e8ff2d9452feee0caf08"},"plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","stamp":"ffab5fdb2b3dc9aad92f8a8975dfaa2111603101e8c6e04a6cf71401977bb0fa","started_us":4102488003290583,"step":0,"took_us":340335},"event_id":"bca6cf5a-1bb6-441b-8382-98fb132d9ef7","kind":"run.finished","outcome":"done","request_id":"926fd2n6ax","seq":20,"v":1}', '0f30e7de8c564e5b161a382f50132c576d55c918acf6710a3df8cbdaca5414a3', '4645b0e885bd500793ac1c6f571d62a34ae55f5f4210f0cbf31b4e561c680372');
INSERT INTO public.audit_event VALUES (1, 21, '097ef970-319b-43fc-a308-819ee674798c', 4102488003781385, 'run.succeeded', 'bot', 'pve-prod', 'guest', '926fd2n6ax', 'succeeded', '{"action":"guest","actor":"bot","at_us":4102488003781385,"cluster":"pve-prod","detail":{"plan_hash":"5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f","set":{"why":"VM 100 qemu100 has the new snapshot before"},"stamp":"1f40f3a68dd7e6a43b346d60ec048988457bb994fd2fbcf651ac37b865772a11","why":"VM 100 qemu100 has the new snapshot before"},"event_id":"097ef970-319b-43fc-a308-819ee674798c","kind":"run.succeeded","outcome":"succeeded","request_id":"926fd2n6ax","seq":21,"v":1}', '4645b0e885bd500793ac1c6f571d62a34ae55f5f4210f0cbf31b4e561c680372', '4562debe91053ab2a0cc7f3f6d7310d378365b544b55a67bd71951dd3289e04e');
INSERT INTO public.audit_event VALUES (1, 26, '81303653-0cce-4cd6-badb-a3a5c0f6c821', 4102488007180096, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', NULL, 'answered', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488007180096,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/5.1798918993.00000000000000000000000000000005","line":"guest backup 102 --storage local","name":"alice","outputs":[{"argv":["digest","reads=48","unanswered=0","nonzero=14"],"bytes":17186,"exit":127,"node":"pve01","sha256":"be0e0ac248a15d12b35d851d0d7627ccf94cbe3c3188d87bd93d115bc063b18f","took_us":106114},{"argv":["digest","reads=43","unanswered=0","nonzero=13"],"bytes":16219,"exit":127,"node":"pve02","sha256":"b5e70408ebade447cce9072ca4b412739fc5f61576adb62768b2030d905b75c5","took_us":42296},{"argv":["digest","reads=43","unanswered=0","nonzero=13"],"bytes":16112,"exit":127,"node":"pve03","sha256":"bf49f4eb6ff6a6c5ca511e72afa25fac04e1355ccbb9b1dbd897ad61fc16dc48","took_us":85454},{"argv":["digest","reads=43","unanswered=0","nonzero=13"],"bytes":16024,"exit":127,"node":"pve04","sha256":"3df12e028f23481e8554bbf18720b95eb8cf8c16c2f19d48b5e4ac26d83e11f6","took_us":83732}],"said":"Request ehjdqnx7ud is awaiting approval: Back up CT 102 lxc102 to local. Needed: operators","took_us":552990,"verb":"backup","via":"slack"},"event_id":"81303653-0cce-4cd6-badb-a3a5c0f6c821","kind":"command.answered","outcome":"answered","request_id":null,"seq":26,"v":1}', '87916ff8f23fd1fe48f0db979da9d8721b97998a7caf6518209846534452180f', '82fc34e3cda7f7f646d1fc712a20b7e4eb886ca6a81be3f6feb9946676901f04');
INSERT INTO public.audit_event VALUES (1, 27, '08d5ef96-2c9c-468d-8cad-2dad5192a2a6', 4102488007188154, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'ehjdqnx7ud', 'pending', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488007188154,"cluster":"pve-prod","detail":{"approve_by_us":4102502407081940,"channel":"C0OPS","created_us":4102488007081940,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"operators\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"guest\",\"after\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"before\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"guest.backup-suspends\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"CT 102 lxc102 is suspended while its changed files are copied, because its storage cannot take snapshots\",\"fr\":\"CT 102 lxc102 est suspendu pendant la copie de ses fichiers modifi\\u00e9s, car son stockage ne prend pas d''instantan\\u00e9s\"}},{\"blocks\":false,\"code\":\"guest.backup-kept\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"Nothing is pruned. The retention on local keeps all backups\",\"fr\":\"Rien n''est purg\\u00e9. La r\\u00e9tention de local conserve toutes les sauvegardes\"}},{\"blocks\":false,\"code\":\"policy.not-routine\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"Not routine, so it needs approval: the checks cannot rule out harm to a guest or its data\",\"fr\":\"Cette modification n''est pas courante et doit donc \\u00eatre approuv\\u00e9e\\u00a0: les v\\u00e9rifications n''excluent pas un dommage pour un invit\\u00e9 ou ses donn\\u00e9es\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"guest backup 102 --storage local\",\"rests_on\":{\"backup_duration_s\":600,\"cluster\":\"pve-prod\",\"config_version\":14,\"guest_list\":[{\"backup_storage\":\"local\",\"by_ha\":false,\"cluster\":\"pve-prod\",\"config_version\":14,\"guest_lock\":\"\",\"guest_name\":\"lxc102\",\"guest_node\":\"pve01\",\"guest_status\":\"running\",\"guest_type\":\"lxc\",\"pending_options\":[],\"vmid\":102}]},\"risk\":\"change\",\"statement\":null,\"steps\":[{\"argv\":[\"sh\",\"-c\",\"set -u\\ntasks=/var/log/pve/tasks\\nlist_tasks() { grep -ao ''^UPID:[^ ]*:vzdump:[0-9]*:root@pam:'' \\\"$tasks/active\\\" 2>/dev/null; }\\nfind_task() {\\n  for upid in $(list_tasks); do\\n    case $earlier in *\\\"$upid\\\"*) continue ;; esac\\n    if grep -aqs ''^INFO: starting new backup job: .*manual backup by pve-cluster-bot'' \\\"$tasks\\\"/?/\\\"$upid\\\"; then\\n      echo \\\"started task $upid\\\"\\n      exit 0\\n    fi\\n  done\\n}\\nearlier=$(list_tasks)\\n${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\\\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\\\"} vzdump \\\"$@\\\" &\\nclient=$!\\ndeadline=$(($(date +%s) + 150))\\nwhile kill -0 \\\"$client\\\" 2>/dev/null; do\\n  find_task\\n  if [ \\\"$(date +%s)\\\" -ge \\\"$deadline\\\" ]; then\\n    kill \\\"$client\\\"\\n    echo \\\"ERROR: the backup did not begin within 150 s\\\" >&2\\n    exit 1\\n  fi\\n  sleep 0.2\\ndone\\nfind_task\\nif wait \\\"$client\\\"; then echo \\\"ERROR: vzdump started no task\\\" >&2; fi\\nexit 1\\n\",\"start-backup\",\"102\",\"--storage\",\"local\",\"--mode\",\"snapshot\",\"--remove\",\"0\",\"--prune-backups\",\"keep-all=1\",\"--protected\",\"0\",\"--lockwait\",\"0\",\"--stop\",\"0\",\"--script\",\"\",\"--notes-template\",\"{{guestname}}, manual backup by pve-cluster-bot\",\"--compress\",\"zstd\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\nconf=$(cat /etc/pve/nodes/pve01/lxc/102.conf)\\nis ''name of guest 102'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^hostname:[[:space:]]*//p'')\\\" lxc102\\nis ''lock of guest 102'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\\\" ''''\\nmembers=$(cat /etc/pve/.members)\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"quorate\\\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\\nis ''HA''\\\"''\\\"''s entries for ct:102'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^ct: *102$'' || true)\\\" 0\\n\",\"key_commands\":[\"vzdump \\\"$@\\\"\"],\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"CT 102 lxc102 is on pve01 under this name\",\"fr\":\"CT 102 lxc102 est sur pve01 sous ce nom\"}},{\"words\":{\"en\":\"it is not locked\",\"fr\":\"il n''est pas verrouill\\u00e9\"}},{\"words\":{\"en\":\"the cluster is quorate\",\"fr\":\"le cluster a le quorum\"}},{\"words\":{\"en\":\"it has not joined or left HA\",\"fr\":\"il n''a ni rejoint ni quitt\\u00e9 la HA\"}}],\"secret\":\"\",\"timeout_s\":270,\"title\":{\"en\":\"Start the backup of CT 102 lxc102 to local\",\"fr\":\"Lancer la sauvegarde de CT 102 lxc102 vers local\"}},{\"argv\":[\"sh\",\"-c\",\"set -u\\nupid=$1 wanted=${2:-}\\nIFS=: read -r _ node pid since at _ <<END\\n$upid\\nEND\\npid=$((0x$pid))\\nlog=/var/log/pve/tasks/${at#???????}/$upid\\nis_running() {\\n  stat=$(cat \\\"/proc/$pid/stat\\\" 2>/dev/null) || return 1\\n  stat=${stat##*) }\\n  [ \\\"${stat%% *}\\\" != Z ] && [ \\\"$(echo \\\"$stat\\\" | cut -d'' '' -f20)\\\" = \\\"$((0x$since))\\\" ]\\n}\\ninterrupt() {\\n  sent=/run/pve-cluster-bot/stop-$pid-$at-$(grep -ac ''^INFO: backup mode: '' \\\"$log\\\")\\n  if mkdir \\\"$sent\\\" 2>/dev/null; then\\n    kill -s TERM -- \\\"-$pid\\\"\\n  elif [ \\\"$(($(date +%s) - $(stat -c %Y \\\"$sent\\\")))\\\" -ge 60 ]; then\\n    pvesh delete \\\"/nodes/$node/tasks/$upid\\\"\\n    return 1\\n  fi\\n}\\nif [ \\\"$wanted\\\" = stop ]; then\\n  mkdir -p /run/pve-cluster-bot\\n  for _ in $(seq 25); do\\n    is_running && interrupt || break\\n    sleep 0.2\\n  done\\nfi\\nif is_running; then\\n  guest=$(sed -n ''s/^INFO: Starting Backup of VM \\\\([0-9]*\\\\).*/\\\\1/p'' \\\"$log\\\" | tail -n 1)\\n  echo \\\"${guest:+$guest: }$(tail -n 1 \\\"$log\\\" | sed ''s/^INFO: *//'' | cut -c 1-160)\\\"\\n  exit 75\\nfi\\ntail -n 1 \\\"$log\\\" | grep -aq ''^TASK '' || sleep 1\\ngrep -aE ''^(INFO: Finished Backup of VM|ERROR: Backup of VM|TASK) '' \\\"$log\\\" |\\n  sed \\\"s/command ''\\\\([^ '']*\\\\).*'' failed/command ''\\\\1'' failed/\\\" | cut -c 1-200\\ntail -n 1 \\\"$log\\\" | grep -aqE ''^TASK (OK|WARNINGS)'' && exit 0\\ntail -n 1 \\\"$log\\\" | grep -aq ''^TASK '' || echo \\\"ERROR: the task ended without a result\\\"\\nexit 1\\n\",\"follow-backup\"],\"guard\":\"\",\"on\":\"pve01\",\"secret\":\"\",\"timeout_s\":604800,\"title\":{\"en\":\"Follow the task on pve01\",\"fr\":\"Suivre la t\\u00e2che sur pve01\"},\"wait\":true}],\"undo\":{\"en\":\"Stop ends the task. A finished backup can be removed in Proxmox VE\",\"fr\":\"Arr\\u00eater met fin \\u00e0 la t\\u00e2che. Une sauvegarde termin\\u00e9e peut \\u00eatre supprim\\u00e9e dans Proxmox VE\"},\"v\":1,\"verb\":\"backup\",\"words\":{\"en\":\"Back up CT 102 lxc102 to local\",\"fr\":\"Sauvegarder CT 102 lxc102 vers local\"}}","plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","reason":"","stamp":"0996633d2e10497d1535bd964c3f8ab911f42a20d14f2168378e08511c50c2e3","ticket":""},"event_id":"08d5ef96-2c9c-468d-8cad-2dad5192a2a6","kind":"request.created","outcome":"pending","request_id":"ehjdqnx7ud","seq":27,"v":1}', '82fc34e3cda7f7f646d1fc712a20b7e4eb886ca6a81be3f6feb9946676901f04', '6c3aacbefe588231e0d3a3faff38773b497694cd82e379955cfbfb2ee6e6b7a2');
INSERT INTO public.audit_event VALUES (1, 28, '6b48ff06-64ec-4ce9-a294-c9811d13e5d8', 4102488007979908, 'command.received', 'T0LOCAL/U0BOB', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488007979908,"cluster":null,"detail":{"at_us":4102488007958023,"channel":"C0OPS","key":"form/41369834747c980e3b28d8116a7945514d31ef6b2acc889e2ab795bdb3afc650","line":"approve ehjdqnx7ud","via":"slack"},"event_id":"6b48ff06-64ec-4ce9-a294-c9811d13e5d8","kind":"command.received","outcome":null,"request_id":null,"seq":28,"v":1}', '6c3aacbefe588231e0d3a3faff38773b497694cd82e379955cfbfb2ee6e6b7a2', '26d0b2f25e5c24cb6037efee7a401eb49683cc2af6d6e9a3b9b5c1a9cc0af41c');
INSERT INTO public.audit_event VALUES (1, 22, 'f478c27f-6c17-43c9-9b08-228977370f30', 4102488005077547, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488005077547,"cluster":null,"detail":{"at_us":4102488005070453,"channel":"C0OPS","key":"command/4.1798918992.00000000000000000000000000000004","line":"guest rollback 100 before","via":"slack"},"event_id":"f478c27f-6c17-43c9-9b08-228977370f30","kind":"command.received","outcome":null,"request_id":null,"seq":22,"v":1}', '4562debe91053ab2a0cc7f3f6d7310d378365b544b55a67bd71951dd3289e04e', '25b7d8962538f1917f2bf94e59333a0f5491e132347809b4a0c8794c108cd981');
INSERT INTO public.audit_event VALUES (1, 23, '986e4953-266a-4012-9178-04bb3cf005a0', 4102488005706471, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', NULL, 'answered', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488005706471,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/4.1798918992.00000000000000000000000000000004","line":"guest rollback 100 before","name":"alice","outputs":[{"argv":["digest","reads=58","unanswered=0","nonzero=14"],"bytes":24441,"exit":127,"node":"pve01","sha256":"f22657f256a451b09f4702ec3483e4b64faeca7ed0143c0f95bd25fa3de40e21","took_us":41030},{"argv":["digest","reads=49","unanswered=0","nonzero=13"],"bytes":16827,"exit":127,"node":"pve02","sha256":"6cf7167da8fce0b8ec25f7e0b1ae9f9e358a850d8efc1f015e8b08d5a0d282a9","took_us":78583},{"argv":["digest","reads=48","unanswered=0","nonzero=12"],"bytes":16721,"exit":127,"node":"pve03","sha256":"0302ee1bbfd0d4685c9d7f81eb13528b0ab6319c1b2ca7938de526da33b0b2c7","took_us":43202},{"argv":["digest","reads=48","unanswered=0","nonzero=12"],"bytes":16631,"exit":127,"node":"pve04","sha256":"0fa7898c0bf36cefda6d6a60ab196862d58272efba339eedca58ceefae1a5089","took_us":61373}],"said":"Request k24ahw7j9c is awaiting approval: Roll back VM 100 qemu100 on pve01 to snapshot before. Needed: operators","took_us":604365,"verb":"rollback","via":"slack"},"event_id":"986e4953-266a-4012-9178-04bb3cf005a0","kind":"command.answered","outcome":"answered","request_id":null,"seq":23,"v":1}', '25b7d8962538f1917f2bf94e59333a0f5491e132347809b4a0c8794c108cd981', '058b829f05c8bed2cd9cabbb63e5300884b99fa8662023d747010d4d1526af70');
INSERT INTO public.audit_event VALUES (1, 24, 'fd01471c-c0f8-429a-8b71-c77fca2acd14', 4102488005713047, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'k24ahw7j9c', 'pending', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488005713047,"cluster":"pve-prod","detail":{"approve_by_us":4102502405541263,"channel":"C0OPS","created_us":4102488005541263,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"operators\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"guest\",\"after\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"before\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"guest.rollback-loses-data\",\"fix\":{\"en\":\"The guest has no backup\",\"fr\":\"L''invit\\u00e9 n''a aucune sauvegarde\"},\"level\":\"warning\",\"text\":{\"en\":\"Everything that VM 100 qemu100 has written since 2027-01-02 19:43:10 UTC is lost\",\"fr\":\"Tout ce que VM 100 qemu100 a \\u00e9crit depuis 2027-01-02 19:43:10 UTC sera perdu\"}},{\"blocks\":false,\"code\":\"guest.rollback-downtime\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"VM 100 qemu100 is stopped at once, without a shutdown, and is down until it has booted again\",\"fr\":\"VM 100 qemu100 est stopp\\u00e9 net, sans arr\\u00eat propre, et reste indisponible jusqu''\\u00e0 son red\\u00e9marrage\"}},{\"blocks\":false,\"code\":\"guest.snapshot-description\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The snapshot''s description: \\u201cRequested by alice through pve-cluster-bot\\u201d\",\"fr\":\"Description de l''instantan\\u00e9\\u00a0: \\u00ab\\u00a0Requested by alice through pve-cluster-bot\\u00a0\\u00bb\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"guest rollback 100 before\",\"rests_on\":{\"by_ha\":false,\"cluster\":\"pve-prod\",\"config_version\":14,\"guest_lock\":\"\",\"guest_name\":\"qemu100\",\"guest_node\":\"pve01\",\"guest_pid\":10000,\"guest_status\":\"running\",\"guest_type\":\"qemu\",\"pending_options\":[],\"reverted_options\":[],\"rollback_step\":0,\"snapshot\":\"before\",\"snapshot_time\":1798918990,\"told\":\"\",\"vmid\":100},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"sh\",\"-c\",\"set -eu\\ntool=$1 id=$2 name=$3 before=$4 after=$5 lock_file=$6 sid=${7:-} requested=${8:-} ram=${9:-}\\nis_ct() { [ -e \\\"/etc/pve/local/lxc/$1.conf\\\" ]; }\\nis_vm() { [ -e \\\"/etc/pve/local/qemu-server/$1.conf\\\" ]; }\\nvm_runs() { read -r pid <\\\"/run/qemu-server/$1.pid\\\" && grep -qzx \\\".*/qemu-server/$1.pid\\\" \\\"/proc/$pid/cmdline\\\"; } 2>/dev/null\\nct_runs() { grep -q \\\" @.var.lib.lxc.$1.command$\\\" /proc/net/unix; }\\nis_stopped() { if is_ct \\\"$1\\\"; then ! ct_runs \\\"$1\\\"; else is_vm \\\"$1\\\" && ! vm_runs \\\"$1\\\"; fi; }\\nstate() { printf ''%s\\\\n'' \\\"$ha\\\" | sed -n \\\"s/^service $sid (\\\\([^,]*\\\\), \\\\([^,)]*\\\\).*/\\\\1 \\\\2/p\\\"; }\\nfail() { echo \\\"ERROR: $*\\\" >&2; exit 1; }\\nstatus=running\\n! is_stopped \\\"$id\\\" || status=stopped\\n[ \\\"$status\\\" = \\\"$before\\\" ] || fail \\\"guest $id is now $status. Nothing was changed\\\"\\n[ ! -e \\\"$lock_file\\\" ] || flock -w 35 \\\"$lock_file\\\" true || fail \\\"another task is using guest $id. Nothing was changed\\\"\\noption() { sed -s ''/^\\\\[/,$d'' /etc/pve/local/*/\\\"$id.conf\\\" | sed -n \\\"s/^$1: *//p\\\"; }\\n[ -z \\\"$(option lock)\\\" ] || fail \\\"guest $id is now locked. Nothing was changed\\\"\\n\\nawait_ha() {\\n  deadline=$(($(date +%s) + 180))\\n  while :; do\\n    ha=$(perl -le ''# ha-status\\n$, = \\\" \\\";\\nmy $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };\\nsub text {\\nopen my $file, \\\"<\\\", \\\"/etc/pve/$_[0]\\\" or return $!{ENOENT} ? \\\"\\\" : die \\\"$_[0]: $!\\\\n\\\";\\nsysread($file, my $text, 1 << 21) // die \\\"$_[0]: $!\\\\n\\\";\\nreturn $text;\\n}\\nsub json {\\neval { $decoder->decode(text($_[0])) }\\n|| do { select undef, undef, undef, 0.1; $decoder->decode(text($_[0]) || \\\"{}\\\") };\\n}\\nsub health { my $age = time - $_[0]; $age > 30 ? \\\"old timestamp - dead?\\\" : $age < -2 ? \\\"detected time drift!\\\" : \\\"active\\\" }\\nmy %homes = (text(\\\".vmlist\\\") || die \\\"/etc/pve is not mounted\\\\n\\\") =~ /\\\"(\\\\d+)\\\": *\\\\{ *\\\"node\\\": *\\\"([^\\\"]+)\\\"/g;\\nmy ($manager, %wanted) = json(\\\"ha/manager_status\\\");\\nfor (split /\\\\n\\\\s*\\\\n/, text(\\\"ha/resources.cfg\\\")) {\\nmy ($kind, $id) = /^(vm|ct):\\\\s*(\\\\d+)\\\\s*$/m or next;\\n$wanted{\\\"$kind:$id\\\"} = /^\\\\s+state\\\\s+(?!enabled)(\\\\w+)/m ? $1 : \\\"started\\\";\\n}\\nmy ($services, $disarm) = ($manager->{service_status} || {}, $manager->{disarm});\\nmy $quorate = (stat \\\"/etc/pve/nodes\\\")[2] & 0200;\\nprint \\\"quorum\\\", $quorate ? \\\"OK\\\" : \\\"No quorum\\\";\\nmy $master = $manager->{master_node} && $manager->{timestamp} ? health($manager->{timestamp}) : \\\"\\\";\\n$master = \\\"idle\\\" if $master && $master ne \\\"active\\\" && $quorate && !%wanted;\\nprint \\\"master $manager->{master_node} ($master)\\\" if $master;\\nprint \\\"fencing\\\", $disarm ? $disarm->{state} : $master eq \\\"active\\\" ? \\\"armed\\\" : \\\"standby\\\";\\nmy %busy = map { ($_->{node} // \\\"\\\" => 1, $_->{target} // \\\"\\\" => 1) }\\ngrep { ($_->{state} // \\\"stopped\\\") !~ /^(stopped|freeze|error|request_start)$/ } values %$services;\\nfor my $node (sort keys %{ $manager->{node_status} }) {\\nmy $lrm = json(\\\"nodes/$node/lrm_status\\\");\\nmy ($mode, $state) = ($lrm->{mode} || \\\"active\\\", $lrm->{state} || \\\"unknown\\\");\\nmy $health = $lrm->{timestamp} && health($lrm->{timestamp});\\nprint \\\"lrm $node\\\", \\\"(\\\" . (!$health ? \\\"unable to read lrm status\\\"\\n: $health ne \\\"active\\\" && $mode !~ /^(maintenance|disarm)$/ ? $health\\n: $mode ne \\\"active\\\" ? \\\"$mode mode\\\"\\n: $state eq \\\"wait_for_agent_lock\\\" && !$busy{$node} ? \\\"idle\\\" : $state) . \\\")\\\";\\n}\\nfor my $sid (sort keys %{ { %wanted, %$services } }) {\\nmy ($service, $wanted, $home) = ($services->{$sid}, $wanted{$sid}, $homes{ $sid =~ s/.*://r });\\nmy $now = $service && $service->{state} || \\\"queued\\\";\\nmy $state = $disarm && $disarm->{mode} eq \\\"ignore\\\" ? \\\"ignore\\\"\\n: !$wanted ? \\\"deleting\\\"\\n: $wanted eq \\\"ignored\\\" ? \\\"ignored\\\"\\n: !$home ? \\\"not found\\\"\\n: $now eq \\\"stopped\\\" && $wanted eq \\\"started\\\" || $now eq \\\"started\\\" && !$service->{running} ? \\\"starting\\\"\\n: $now eq \\\"started\\\" && $wanted =~ /^(stopped|disabled)$/ ? \\\"stopping\\\"\\n: $now eq \\\"stopped\\\" && $wanted eq \\\"disabled\\\" ? \\\"disabled\\\"\\n: $now eq \\\"error\\\" && $wanted eq \\\"disabled\\\" ? \\\"clearing error flag\\\" : $now;\\nprint \\\"service $sid\\\", \\\"(\\\" . (($service ? $service->{node} : $home) // \\\"---\\\") . \\\", $state)\\\";\\n}'' ha-status)\\n    case $(state) in\\n      *\\\" error\\\") fail \\\"HA could not stop $sid. It was not rolled back\\\" ;;\\n      *\\\" stopped\\\") [ \\\"$1\\\" != stopped ] || return 0 ;;\\n      *\\\" ignored\\\") ! manager=$(cat /etc/pve/ha/manager_status) || case $manager in *\\\"\\\\\\\"$sid\\\\\\\"\\\"*) ;; *) return 0 ;; esac ;;\\n    esac\\n    [ \\\"$(date +%s)\\\" -lt \\\"$deadline\\\" ] || fail \\\"HA has not set $sid to $1. It was not rolled back\\\"\\n    sleep 1\\n  done\\n}\\nresume() {\\n  for _ in $(seq 900); do\\n    case $goal:$(option lock) in stopped:* | *: | *:rollback) break ;; *) sleep 1 ;; esac\\n  done\\n  [ -z \\\"$(option lock)\\\" ] || goal=stopped\\n  if [ -n \\\"$sid\\\" ]; then\\n    case $goal:$requested in running:*) requested=started ;; *:disabled) ;; *) requested=stopped ;; esac\\n    ha-manager set \\\"$sid\\\" --state \\\"$requested\\\"\\n  elif [ \\\"$goal\\\" = running ] && is_stopped \\\"$id\\\"; then\\n    for _ in $(seq 40); do pgrep -f \\\"qm cleanup $id \\\" >/dev/null || break; sleep 0.5; done\\n    ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\\\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\\\"} \\\"$tool\\\" start \\\"$id\\\" >\\\"$log\\\" 2>&1 || :\\n    cat \\\"$log\\\"\\n  fi\\n  rm -f \\\"$log\\\"\\n}\\ngoal=$before log=$(mktemp)\\ntrap resume EXIT\\ntrap ''exit 1'' TERM\\n\\nif [ -n \\\"$sid\\\" ] && [ \\\"$before\\\" = running ]; then\\n  ha-manager crm-command stop \\\"$sid\\\" 0\\n  await_ha stopped\\nfi\\nif [ -n \\\"$ram\\\" ]; then\\n  ha-manager set \\\"$sid\\\" --state ignored\\n  await_ha ignored\\nfi\\n\\nlast_task() { grep -s -m 1 \\\"rollback:$id:\\\" /var/log/pve/tasks/active | cut -d'' '' -f1; }\\nearlier_task=$(last_task) generation=$(option vmgenid) attempt=1\\nuntil ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\\\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\\\"} \\\"$tool\\\" rollback \\\"$id\\\" \\\"$name\\\" >\\\"$log\\\" 2>&1; do\\n  cat \\\"$log\\\"\\n  [ \\\"$(option vmgenid)\\\" = \\\"$generation\\\" ] ||\\n    fail \\\"the disks of guest $id are rolled back, but its RAM was not loaded: $(grep . \\\"$log\\\" | tail -n 1)\\\"\\n  grep -q \\\"can''t lock file ''[^'']*/pve-migrate-\\\" \\\"$log\\\" || attempt=30\\n  [ \\\"$attempt\\\" -lt 30 ] || fail \\\"the rollback of guest $id failed: $(grep . \\\"$log\\\" | tail -n 1)\\\"\\n  attempt=$((attempt + 1))\\ndone\\ncat \\\"$log\\\"\\n[ \\\"$(last_task)\\\" != \\\"$earlier_task\\\" ] || fail \\\"Proxmox VE has no rollback task for guest $id\\\"\\ngoal=$after\\n\",\"roll-back-guest\",\"qm\",\"100\",\"before\",\"running\",\"running\",\"/run/lock/qemu-server/lock-100.conf\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\\nis ''name of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\\\" qemu100\\nis ''lock of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\\\" ''''\\nmembers=$(cat /etc/pve/.members)\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"quorate\\\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\\nis ''HA''\\\"''\\\"''s entries for vm:100'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\\\" 0\\nis \\\"time of snapshot before\\\" \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[before\\\\]/,/^$/ s/^snaptime: *//p'')\\\" 1798918990\\n\",\"key_commands\":[\"\\\"$tool\\\" rollback \\\"$id\\\" \\\"$name\\\"\"],\"kill_on_timeout\":false,\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"VM 100 qemu100 is on pve01 under this name\",\"fr\":\"VM 100 qemu100 est sur pve01 sous ce nom\"}},{\"words\":{\"en\":\"it is not locked\",\"fr\":\"il n''est pas verrouill\\u00e9\"}},{\"words\":{\"en\":\"the cluster is quorate\",\"fr\":\"le cluster a le quorum\"}},{\"words\":{\"en\":\"it has not joined or left HA\",\"fr\":\"il n''a ni rejoint ni quitt\\u00e9 la HA\"}},{\"words\":{\"en\":\"snapshot before has not been replaced\",\"fr\":\"l''instantan\\u00e9 before n''a pas \\u00e9t\\u00e9 remplac\\u00e9\"}}],\"secret\":\"\",\"timeout_s\":1800,\"title\":{\"en\":\"Roll back VM 100 qemu100 to before\",\"fr\":\"Ramener VM 100 qemu100 \\u00e0 before\"}},{\"argv\":[\"sh\",\"-c\",\"set -eu\\ntool=$1 id=$2 up_s=${3:-0} is_retried=${4:-}\\nis_ct() { [ -e \\\"/etc/pve/local/lxc/$1.conf\\\" ]; }\\nis_vm() { [ -e \\\"/etc/pve/local/qemu-server/$1.conf\\\" ]; }\\nvm_runs() { read -r pid <\\\"/run/qemu-server/$1.pid\\\" && grep -qzx \\\".*/qemu-server/$1.pid\\\" \\\"/proc/$pid/cmdline\\\"; } 2>/dev/null\\nct_runs() { grep -q \\\" @.var.lib.lxc.$1.command$\\\" /proc/net/unix; }\\nis_stopped() { if is_ct \\\"$1\\\"; then ! ct_runs \\\"$1\\\"; else is_vm \\\"$1\\\" && ! vm_runs \\\"$1\\\"; fi; }\\nrun_state() {\\n  perl -MIO::Socket::UNIX -e ''$SIG{ALRM} = sub { exit }; alarm 5; $qmp = IO::Socket::UNIX->new(shift) or exit; <$qmp>;\\n    for $command (\\\"qmp_capabilities\\\", \\\"query-status\\\") {\\n      print $qmp qq({\\\"execute\\\": \\\"$command\\\"}\\\\n); do { $_ = <$qmp> // exit } until /^[{]\\\"(return|error)\\\"/ }\\n    print /\\\"status\\\": \\\"([\\\\w-]+)\\\"/'' \\\"/run/qemu-server/$1.qmp\\\" || :\\n}\\nguest_status() {\\n  if is_stopped \\\"$1\\\"; then echo stopped\\n  elif is_ct \\\"$1\\\"; then echo running\\n  elif is_vm \\\"$1\\\"; then qmp_status=$(run_state \\\"$1\\\"); echo \\\"${qmp_status:-running}\\\"\\n  else echo \\\"guest $1 is not on this node\\\" >&2; return 2; fi\\n}\\nis_running() { [ \\\"$(guest_status \\\"$id\\\")\\\" = running ]; }\\nlog=$(mktemp)\\ntrap ''rm -f \\\"$log\\\"'' EXIT\\nstart() {\\n  ! is_running || return 0\\n  ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\\\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\\\"} \\\"$tool\\\" start \\\"$id\\\" >\\\"$log\\\" 2>&1 || { sleep 10; is_running; } || {\\n    echo \\\"ERROR: guest $id did not start: $(grep . \\\"$log\\\" | tail -n 3 | tr ''\\\\n'' '' '')\\\" >&2\\n    return 1\\n  }\\n  cat \\\"$log\\\"\\n  sleep \\\"$up_s\\\"\\n}\\nstart || [ -n \\\"$is_retried\\\" ]\\n\",\"start-guest\",\"qm\",\"100\",\"0\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\n\",\"key_commands\":[\"\\\"$tool\\\" start \\\"$id\\\"\"],\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}}],\"secret\":\"\",\"timeout_s\":600,\"title\":{\"en\":\"Start 100 qemu100\",\"fr\":\"D\\u00e9marrer 100 qemu100\"}},{\"argv\":[\"sh\",\"-c\",\"set -eu\\nis_ct() { [ -e \\\"/etc/pve/local/lxc/$1.conf\\\" ]; }\\nis_vm() { [ -e \\\"/etc/pve/local/qemu-server/$1.conf\\\" ]; }\\nvm_runs() { read -r pid <\\\"/run/qemu-server/$1.pid\\\" && grep -qzx \\\".*/qemu-server/$1.pid\\\" \\\"/proc/$pid/cmdline\\\"; } 2>/dev/null\\nct_runs() { grep -q \\\" @.var.lib.lxc.$1.command$\\\" /proc/net/unix; }\\nis_stopped() { if is_ct \\\"$1\\\"; then ! ct_runs \\\"$1\\\"; else is_vm \\\"$1\\\" && ! vm_runs \\\"$1\\\"; fi; }\\nfailed=\\nfor id; do\\n  [ -d /etc/pve/local/ ] || exit 75\\n  ! is_stopped \\\"$id\\\" || failed=\\\"$failed $id\\\"\\ndone\\n[ -z \\\"$failed\\\" ] || { echo \\\"guests are not running:$failed\\\" >&2; exit 1; }\\n\",\"guests-running\",\"100\"],\"guard\":\"\",\"on\":\"pve01\",\"secret\":\"\",\"timeout_s\":600,\"title\":{\"en\":\"Check that the guests run\",\"fr\":\"V\\u00e9rifier que les invit\\u00e9s tournent\"},\"wait\":true}],\"undo\":{\"en\":\"A rollback cannot be undone\",\"fr\":\"Un retour arri\\u00e8re est irr\\u00e9versible\"},\"v\":1,\"verb\":\"rollback\",\"words\":{\"en\":\"Roll back VM 100 qemu100 on pve01 to snapshot before\",\"fr\":\"Ramener VM 100 qemu100 sur pve01 \\u00e0 l''instantan\\u00e9 before\"}}","plan_hash":"fa4dc0b2351b7a078470c9cd29796dc272a65f4a5b9ceec88c31ce897b99fc32","reason":"","stamp":"b204e44d187560be068a75cb8d341e8c160f1f9ccf8f4318a78accc71fbeae01","ticket":""},"event_id":"fd01471c-c0f8-429a-8b71-c77fca2acd14","kind":"request.created","outcome":"pending","request_id":"k24ahw7j9c","seq":24,"v":1}', '058b829f05c8bed2cd9cabbb63e5300884b99fa8662023d747010d4d1526af70', '1b5668c5216ac095cf752fdb4cbe26b3bf4e7080daed2b4129a5e6cf570daff0');
INSERT INTO public.audit_event VALUES (1, 34, '82f773e1-3efc-4a04-b345-26bdc0996ddb', 4102488009446400, 'run.finished', 'bot', 'pve-prod', 'guest', 'ehjdqnx7ud', 'done', '{"action":"guest","actor":"bot","at_us":4102488009446400,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -u\ntasks=/var/log/pve/tasks\nlist_tasks() { grep -ao ''^UPID:[^ ]*:vzdump:[0-9]*:root@pam:'' \"$tasks/active\" 2>/dev/null; }\nfind_task() {\n  for upid in $(list_tasks); do\n    case $earlier in *\"$upid\"*) continue ;; esac\n    if grep -aqs ''^INFO: starting new backup job: .*manual backup by pve-cluster-bot'' \"$tasks\"/?/\"$upid\"; then\n      echo \"started task $upid\"\n      exit 0\n    fi\n  done\n}\nearlier=$(list_tasks)\n${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} vzdump \"$@\" &\nclient=$!\ndeadline=$(($(date +%s) + 150))\nwhile kill -0 \"$client\" 2>/dev/null; do\n  find_task\n  if [ \"$(date +%s)\" -ge \"$deadline\" ]; then\n    kill \"$client\"\n    echo \"ERROR: the backup did not begin within 150 s\" >&2\n    exit 1\n  fi\n  sleep 0.2\ndone\nfind_task\nif wait \"$client\"; then echo \"ERROR: vzdump started no task\" >&2; fi\nexit 1\n","start-backup","102","--storage","local","--mode","snapshot","--remove","0","--prune-backups","keep-all=1","--protected","0","--lockwait","0","--stop","0","--script","","--notes-template","{{guestname}}, manual backup by pve-cluster-bot","--compress","zstd"],"exit":0,"fence":1,"finished_us":4102488009446400,"node":"pve01","output":{"bytes":72,"digest":"5f99bebeb0274aed2a2deff2be840a7ea9b16816578ceeb7b3e1f61d2ab8af53"},"plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","stamp":"5a6598ac9a9635c9b36888ae12e75c3d0a91368542039c5e21e45358aa83eadf","started_us":4102488009073000,"step":0,"took_us":373400},"event_id":"82f773e1-3efc-4a04-b345-26bdc0996ddb","kind":"run.finished","outcome":"done","request_id":"ehjdqnx7ud","seq":34,"v":1}', '254709da897089318f9d794bc2b74f4c2fd3edf66132c3823149b32cfd0774c2', 'e5bcc0712798febb9b8a892ca34ddabaea02eae568d4e7f36a3c98ad3270a8b2');
INSERT INTO public.audit_event VALUES (1, 25, 'b6c5ba6a-311f-471a-8bfd-1e840ee27bdb', 4102488006628237, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488006628237,"cluster":null,"detail":{"at_us":4102488006609112,"channel":"C0OPS","key":"command/5.1798918993.00000000000000000000000000000005","line":"guest backup 102 --storage local","via":"slack"},"event_id":"b6c5ba6a-311f-471a-8bfd-1e840ee27bdb","kind":"command.received","outcome":null,"request_id":null,"seq":25,"v":1}', '1b5668c5216ac095cf752fdb4cbe26b3bf4e7080daed2b4129a5e6cf570daff0', '87916ff8f23fd1fe48f0db979da9d8721b97998a7caf6518209846534452180f');
INSERT INTO public.audit_event VALUES (1, 29, '5fc69ae9-09ef-4029-b7d5-75e1e23c825e', 4102488008116918, 'vote.recorded', 'T0LOCAL/U0BOB', 'pve-prod', 'guest', 'ehjdqnx7ud', 'approve', '{"action":"guest","actor":"T0LOCAL/U0BOB","at_us":4102488008116918,"cluster":"pve-prod","detail":{"at_us":4102488008116918,"groups":["operators"],"name":"bob","number":0,"person":"T0LOCAL/U0BOB","plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","stamp":"76ed0bad90f26a8f4a54f523573672598432d35348768b8395fe03497308e187","statement":"","typed":"","via":"modal"},"event_id":"5fc69ae9-09ef-4029-b7d5-75e1e23c825e","kind":"vote.recorded","outcome":"approve","request_id":"ehjdqnx7ud","seq":29,"v":1}', '26d0b2f25e5c24cb6037efee7a401eb49683cc2af6d6e9a3b9b5c1a9cc0af41c', '49e9f3c02d2c56e7e14e3b095a1c2db1a698a4a6cf970b6eef4cada1a7f69c52');
INSERT INTO public.audit_event VALUES (1, 30, '3e0717a6-8e9c-4115-89b1-347d539ec417', 4102488008116918, 'request.approved', 'T0LOCAL/U0BOB', 'pve-prod', 'guest', 'ehjdqnx7ud', 'approved', '{"action":"guest","actor":"T0LOCAL/U0BOB","at_us":4102488008116918,"cluster":"pve-prod","detail":{"plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","set":{"approved_us":4102488008116918,"execute_by_us":4102488908116918,"not_before_us":4102488008116918,"why":null},"stamp":"164895728bfdf8019cc4c9feac4e8aa4af9f2256845fa0f1b8d9d35584560fe3","why":null},"event_id":"3e0717a6-8e9c-4115-89b1-347d539ec417","kind":"request.approved","outcome":"approved","request_id":"ehjdqnx7ud","seq":30,"v":1}', '49e9f3c02d2c56e7e14e3b095a1c2db1a698a4a6cf970b6eef4cada1a7f69c52', '5f622e0cd2d4543ae16e41f533a6682b168b5ecab96b4a686d5c8894f9830817');
INSERT INTO public.audit_event VALUES (1, 31, '00b55fc2-37f8-4525-8a11-6879be4d5cde', 4102488008353935, 'command.answered', 'T0LOCAL/U0BOB', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488008353935,"cluster":null,"detail":{"channel":"C0OPS","key":"form/41369834747c980e3b28d8116a7945514d31ef6b2acc889e2ab795bdb3afc650","line":"approve ehjdqnx7ud","name":"bob","outputs":[],"said":"Your decision is recorded","took_us":378481,"verb":null,"via":"slack"},"event_id":"00b55fc2-37f8-4525-8a11-6879be4d5cde","kind":"command.answered","outcome":"answered","request_id":null,"seq":31,"v":1}', '5f622e0cd2d4543ae16e41f533a6682b168b5ecab96b4a686d5c8894f9830817', 'c90cf6b60025f52e01488c1e3f769eb0d9035c9819462884d02b7dab6c7fc0ed');
INSERT INTO public.audit_event VALUES (1, 32, '89034d86-3461-4a0f-8f09-d5b1321ef6e5', 4102488008950554, 'run.claimed', 'bot', 'pve-prod', 'guest', 'ehjdqnx7ud', 'running', '{"action":"guest","actor":"bot","at_us":4102488008950554,"cluster":"pve-prod","detail":{"plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","set":{"fence":1,"owner":"vm:8362:1e3d85","why":null},"stamp":"602af630d797524929c06a8af7e6945358d47c6d5b3ca1ce8615632615d1ab51","why":null},"event_id":"89034d86-3461-4a0f-8f09-d5b1321ef6e5","kind":"run.claimed","outcome":"running","request_id":"ehjdqnx7ud","seq":32,"v":1}', 'c90cf6b60025f52e01488c1e3f769eb0d9035c9819462884d02b7dab6c7fc0ed', '8dfa4f43b283c2891d6b5118f932e018138a882dd29755bca663d59ce5e4db4c');
INSERT INTO public.audit_event VALUES (1, 33, '1c444bae-bca8-4cb7-8b5d-3be922acf723', 4102488009073000, 'run.started', 'bot', 'pve-prod', 'guest', 'ehjdqnx7ud', 'started', '{"action":"guest","actor":"bot","at_us":4102488009073000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -u\ntasks=/var/log/pve/tasks\nlist_tasks() { grep -ao ''^UPID:[^ ]*:vzdump:[0-9]*:root@pam:'' \"$tasks/active\" 2>/dev/null; }\nfind_task() {\n  for upid in $(list_tasks); do\n    case $earlier in *\"$upid\"*) continue ;; esac\n    if grep -aqs ''^INFO: starting new backup job: .*manual backup by pve-cluster-bot'' \"$tasks\"/?/\"$upid\"; then\n      echo \"started task $upid\"\n      exit 0\n    fi\n  done\n}\nearlier=$(list_tasks)\n${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} vzdump \"$@\" &\nclient=$!\ndeadline=$(($(date +%s) + 150))\nwhile kill -0 \"$client\" 2>/dev/null; do\n  find_task\n  if [ \"$(date +%s)\" -ge \"$deadline\" ]; then\n    kill \"$client\"\n    echo \"ERROR: the backup did not begin within 150 s\" >&2\n    exit 1\n  fi\n  sleep 0.2\ndone\nfind_task\nif wait \"$client\"; then echo \"ERROR: vzdump started no task\" >&2; fi\nexit 1\n","start-backup","102","--storage","local","--mode","snapshot","--remove","0","--prune-backups","keep-all=1","--protected","0","--lockwait","0","--stop","0","--script","","--notes-template","{{guestname}}, manual backup by pve-cluster-bot","--compress","zstd"],"boot_id":"0b555bb9-9722-4711-bd51-01b9da5a512f","fence":1,"guard_sha256":"4fb555e38f5d385cfd07849f8cc1df7c5edd7f02ee50338c82426be5ff4e5450","node":"pve01","plan_hash":"1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca","stamp":"f1305493c712b451a9ba20fce41ece9760c7341b03a069812dbd6f4eb0aa1a50","started_us":4102488009073000,"step":0},"event_id":"1c444bae-bca8-4cb7-8b5d-3be922acf723","kind":"run.started","outcome":"started","request_id":"ehjdqnx7ud","seq":33,"v":1}', '8dfa4f43b283c2891d6b5118f932e018138a882dd29755bca663d59ce5e4db4c', '254709da897089318f9d794bc2b74f4c2fd3edf66132c3823149b32cfd0774c2');
INSERT INTO public.audit_event VALUES (1, 35, '636d1a13-4530-4bcd-b7fe-df6fa21045f3', 4102488009502914, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488009502914,"cluster":null,"detail":{"what":"list"},"event_id":"636d1a13-4530-4bcd-b7fe-df6fa21045f3","kind":"audit.read","outcome":"answered","request_id":null,"seq":35,"v":1}', 'e5bcc0712798febb9b8a892ca34ddabaea02eae568d4e7f36a3c98ad3270a8b2', 'fcebc5df7005172e6d8402d6dda1d17bcd08eaa0aad007d163cfd367fe5a48e6');
INSERT INTO public.audit_event VALUES (1, 36, '356eb19b-6d5e-40a7-a5bc-4c67eb306288', 4102488148565354, 'command.received', 'os/root', NULL, NULL, NULL, NULL, '{"action":null,"actor":"os/root","at_us":4102488148565354,"cluster":null,"detail":{"key":"57d7187e-8ba0-482e-9d40-873da1672425","line":"requests","via":"cli"},"event_id":"356eb19b-6d5e-40a7-a5bc-4c67eb306288","kind":"command.received","outcome":null,"request_id":null,"seq":36,"v":1}', 'fcebc5df7005172e6d8402d6dda1d17bcd08eaa0aad007d163cfd367fe5a48e6', '101809e96d75eaa2c85b3ce3105ad80dadaf53765858ac77dbcd99de39bd1d44');
INSERT INTO public.audit_event VALUES (1, 37, '84d5d024-e5c6-4771-9d13-5ea9575a7049', 4102488148695990, 'command.answered', 'os/root', NULL, 'requests', NULL, 'note', '{"action":"requests","actor":"os/root","at_us":4102488148695990,"cluster":null,"detail":{"channel":null,"key":"57d7187e-8ba0-482e-9d40-873da1672425","line":"requests","name":"operator","outputs":[],"said":"Open requests: 2","took_us":290522,"verb":"list","via":"cli"},"event_id":"84d5d024-e5c6-4771-9d13-5ea9575a7049","kind":"command.answered","outcome":"note","request_id":null,"seq":37,"v":1}', '101809e96d75eaa2c85b3ce3105ad80dadaf53765858ac77dbcd99de39bd1d44', 'fb251c16950fd1640404e940a93a67496af0b8ca6bcf13b47374acd8a9f9bd58');
INSERT INTO public.audit_event VALUES (1, 38, '3498486b-7300-4ba8-804f-28ec6679404d', 4102488148706718, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488148706718,"cluster":null,"detail":{"problem":null,"what":"verify"},"event_id":"3498486b-7300-4ba8-804f-28ec6679404d","kind":"audit.read","outcome":"answered","request_id":null,"seq":38,"v":1}', 'fb251c16950fd1640404e940a93a67496af0b8ca6bcf13b47374acd8a9f9bd58', '6fb42332c7ed847a1eda8650bdb3f3ef3543bfdefb6c7108432a9cbbbbe6e342');
INSERT INTO public.audit_event VALUES (1, 39, 'a50c9ef6-7f9e-43a7-9e6e-d1a8055b8186', 4102488148726724, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488148726724,"cluster":null,"detail":{"what":"list"},"event_id":"a50c9ef6-7f9e-43a7-9e6e-d1a8055b8186","kind":"audit.read","outcome":"answered","request_id":null,"seq":39,"v":1}', '6fb42332c7ed847a1eda8650bdb3f3ef3543bfdefb6c7108432a9cbbbbe6e342', '6cfa624f0d1e7985f58e70504aa37f7b394c82f71151a314adc1aaf10466f6e0');
INSERT INTO public.audit_head VALUES (1, 39, '6cfa624f0d1e7985f58e70504aa37f7b394c82f71151a314adc1aaf10466f6e0', 4102488148726724);
INSERT INTO public.card VALUES ('926fd2n6ax', 'C0OPS', 'C0OPS', '1798918989.000004', 6, 4102488004931953, NULL, 0);
INSERT INTO public.card VALUES ('k24ahw7j9c', 'U0BOB', 'D0BOB', '1798918993.000008', 1, 4102488006412908, NULL, 0);
INSERT INTO public.card VALUES ('k24ahw7j9c', 'C0OPS', 'C0OPS', '1798918993.000009', 1, 4102488006437769, 4102488066437755, 0);
INSERT INTO public.card VALUES ('ehjdqnx7ud', 'C0OPS', 'C0OPS', '1798918994.000011', 1, 4102488007589434, 4102488009589434, 0);
INSERT INTO public.card VALUES ('ehjdqnx7ud', 'U0BOB', 'D0BOB', '1798918994.000010', 6, 4102488009718120, NULL, 0);
INSERT INTO public.inbox VALUES (1, 'command/1.1798918987.00000000000000000000000000000001', '{"key": "command/1.1798918987.00000000000000000000000000000001", "line": "tasks dismiss qmstart --reason \"test VM\"", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488000774516, "channel": "C0OPS", "reply_url": "http://127.0.0.1:41883/response/R0000000001", "id": 0, "act": null, "replaces": false, "shares": "", "thread": "", "view_id": ""}
df07787faf107fa2eb266437acb2d714615f8d46ddb8d6bc61807f6fcd5f6de8', 4102488000774516, 4102488000841572, 4102488001490345, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.inbox VALUES (2, 'command/2.1798918988.00000000000000000000000000000002', '{"key": "command/2.1798918988.00000000000000000000000000000002", "line": "guest snapshot 100 before", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488001795292, "channel": "C0OPS", "reply_url": "http://127.0.0.1:41883/response/R0000000002", "id": 0, "act": null, "replaces": false, "shares": "", "thread": "", "view_id": ""}
830b2e6c03ed342e7640e209e4d235e5899c85544fa11b20b23f14a39e29a4d9', 4102488001795292, 4102488001839977, 4102488002356128, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.inbox VALUES (5, 'command/5.1798918993.00000000000000000000000000000005', '{"key": "command/5.1798918993.00000000000000000000000000000005", "line": "guest backup 102 --storage local", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488006609112, "channel": "C0OPS", "reply_url": "http://127.0.0.1:41883/response/R0000000005", "id": 0, "act": null, "replaces": false, "shares": "", "thread": "", "view_id": ""}
d066afa5bc8a4237ab7e552739b2fbfb9bb0ab3310898b4798855e639f6735fe', 4102488006609112, 4102488006628237, 4102488007174788, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.inbox VALUES (3, 'click/6efe725e5f17586e22c82273dbca53549da6d23a3c6ff29fe8c0bd652279170c', '{"key": "click/6efe725e5f17586e22c82273dbca53549da6d23a3c6ff29fe8c0bd652279170c", "line": "approve 926fd2n6ax", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488002744895, "channel": "C0OPS", "reply_url": "http://127.0.0.1:41883/response/R0000000003", "id": 0, "act": {"deed": "approve", "request_id": "926fd2n6ax", "via": "button", "plan_hash": "5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f", "typed": "", "statement": "", "reason": ""}, "replaces": false, "shares": "", "thread": "", "view_id": ""}
d3eac6b494de14fa1507236f040bcb2554160386cc8d1fe03746f24ebe661665', 4102488002744895, 4102488002765391, 4102488002966235, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.inbox VALUES (4, 'command/4.1798918992.00000000000000000000000000000004', '{"key": "command/4.1798918992.00000000000000000000000000000004", "line": "guest rollback 100 before", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488005070453, "channel": "C0OPS", "reply_url": "http://127.0.0.1:41883/response/R0000000004", "id": 0, "act": null, "replaces": false, "shares": "", "thread": "", "view_id": ""}
59529b8484a2cd9a094d59fcb3744f745c7addc48b0007e144f15374a1b03b50', 4102488005070453, 4102488005077547, 4102488005704453, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.inbox VALUES (6, 'form/41369834747c980e3b28d8116a7945514d31ef6b2acc889e2ab795bdb3afc650', '{"key": "form/41369834747c980e3b28d8116a7945514d31ef6b2acc889e2ab795bdb3afc650", "line": "approve ehjdqnx7ud", "account": {"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}, "via": "slack", "at_us": 4102488007958023, "channel": "C0OPS", "reply_url": "", "id": 0, "act": {"deed": "approve", "request_id": "ehjdqnx7ud", "via": "modal", "plan_hash": "1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca", "typed": "", "statement": "", "reason": ""}, "replaces": false, "shares": "", "thread": "", "view_id": ""}
911569385820caad8225c892e9b020187f0808cecb82af1477f1a0193f6a2c90', 4102488007958023, 4102488007979908, 4102488008352484, '46f198bcd99b47f3b7a1549796927757');
INSERT INTO public.open_measures VALUES ('pve-new', 1, 7, '{"measures": {"forced": [], "missed": [], "newer_disks": [], "recovered": [], "disabled_jobs": [], "fences": [], "faults": [], "power_offs": [], "last_recovery_us": 0, "unread": null, "damage": null, "overwritten": [], "back_from_power_off": []}, "last_request": "", "applied_steps": 0, "power_requests": {}, "outage_request": "", "baseline": {"guests": {}, "absent_since_s": {}, "undecided": [], "cleared_jobs": [], "observed_s": 0, "last_guests": {}}, "hosts": []}');
INSERT INTO public.open_measures VALUES ('pve-prod', 3, 6, '{"measures": {"forced": [], "missed": [], "newer_disks": [], "recovered": [], "disabled_jobs": [], "fences": [], "faults": [], "power_offs": [], "last_recovery_us": 0, "unread": null, "damage": null, "overwritten": [], "back_from_power_off": []}, "last_request": "", "applied_steps": 0, "power_requests": {}, "outage_request": "", "baseline": {"guests": {"pve01": [100, 101, 102], "pve02": [200, 201, 202], "pve03": [300, 301, 302]}, "absent_since_s": {}, "undecided": [], "cleared_jobs": [], "observed_s": 4102488000, "last_guests": {}}, "hosts": ["SHA256:D2zNfh6aTZnO2R0d7jXaEOZzF5QjTDTxNqIAp7MDPSc", "SHA256:MWB+0O2LSJPBY4/ekQUgaXQeUi7svQMXWbQTYwFEC8o", "SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA", "SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU"]}');
INSERT INTO public.outbox VALUES (4, 'message', 'C0OPS#926fd2n6ax/U0ALICE', '{"text": "\u2705 OK \u00b7 VM 100 qemu100 has the new snapshot before", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 VM 100 qemu100 has the new snapshot before", "emoji": false}}], "posted": {"channel": "C0OPS", "ts": "1798918990.000006"}}', 4102488003831411, 0, 4102488003860595, 4102488003926187, NULL);
INSERT INTO public.outbox VALUES (2, 'message', 'C0OPS', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38392817 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38392817 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000545105, 0, 4102488001517945, 4102488001648987, NULL);
INSERT INTO public.outbox VALUES (1, 'message', 'C0NEW', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38392817 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38392817 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000545043, 0, 4102488001517945, 4102488001648842, NULL);
INSERT INTO public.outbox VALUES (3, 'response', 'http://127.0.0.1:41883/response/R0000000001 C0OPS/U0ALICE', '{"text": "\ud83d\udcac 1 failure no longer warns. Dismissed by alice on 2100-01-01 12:00:01 UTC: \u201ctest VM\u201d\n\ud83d\udcac qmstart 200 failed on pve02 0 min ago: \u201cstart failed: QEMU exited with code 1\u201d\n\u2192 A later failure warns again. Problems and overdue backups still alert, unless you snooze them\npve-prod \u00b7 /pve-cluster tasks dismiss qmstart --reason \"test VM\"", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac 1 failure no longer warns. Dismissed by alice on ", "style": {"bold": true}}, {"type": "date", "timestamp": 4102488001, "format": "{date_num} {time_secs}", "fallback": "2100-01-01 12:00:01 UTC", "style": {"bold": true}}, {"type": "text", "text": ": \u201ctest VM\u201d", "style": {"bold": true}}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac qmstart 200 failed on pve02 0 min ago: \u201cstart failed: QEMU exited with code 1\u201d"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 A later failure warns again. Problems and overdue backups still alert, unless you snooze them"}]}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster tasks dismiss qmstart --reason \"test VM\"", "emoji": false}]}]}', 4102488000774516, 0, 4102488001517945, 4102488001643207, NULL);
INSERT INTO public.procrastinate_events VALUES (3, 2, 'deferred', '2027-01-02 19:43:15.131269+00');
INSERT INTO public.procrastinate_events VALUES (4, 2, 'started', '2027-01-02 19:43:15.293604+00');
INSERT INTO public.procrastinate_jobs VALUES (2, 'requests', 'run', 0, 'cluster:pve-prod', 'request:ehjdqnx7ud', '{"id": "ehjdqnx7ud"}', 'doing', NULL, 0, false, 1);
INSERT INTO public.procrastinate_workers OVERRIDING SYSTEM VALUE VALUES (1, '2027-01-02 19:43:12.567162+00');
INSERT INTO public.request VALUES ('926fd2n6ax', 'succeeded', 6, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"guest","after":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"before":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"guest.snapshot-pause","fix":null,"level":"note","text":{"en":"VM 100 qemu100 pauses for a moment while the snapshot is taken","fr":"VM 100 qemu100 marque une br\u00e8ve pause pendant la prise de l''instantan\u00e9"}},{"blocks":false,"code":"policy.routine","fix":null,"level":"note","text":{"en":"The policy treats this change as routine","fr":"La politique consid\u00e8re cette modification comme courante"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"guest snapshot 100 before","rests_on":{"by_ha":false,"cluster":"pve-prod","config_version":14,"description":"Requested by alice through pve-cluster-bot","guest_lock":"","guest_name":"qemu100","guest_node":"pve01","guest_status":"running","guest_type":"qemu","pending_options":[],"snapshot":"before","vmid":100},"risk":"change","statement":null,"steps":[{"argv":["sh","-c","set -eu\ntool=$1 id=$2 name=$3 description=$4\nLC_ALL=C.UTF-8 \"$tool\" snapshot \"$id\" \"$name\" --description \"$description\"\n","snapshot-guest","qm","100","before","Requested by alice through pve-cluster-bot"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\nis ''name of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\" qemu100\nis ''lock of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\" ''''\nmembers=$(cat /etc/pve/.members)\nprintf ''%s\\n'' \"$members\" | grep -q ''\"quorate\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\nis ''HA''\"''\"''s entries for vm:100'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\" 0\n","key_commands":["\"$tool\" snapshot \"$id\" \"$name\" --description \"$description\""],"kill_on_timeout":false,"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"VM 100 qemu100 is on pve01 under this name","fr":"VM 100 qemu100 est sur pve01 sous ce nom"}},{"words":{"en":"it is not locked","fr":"il n''est pas verrouill\u00e9"}},{"words":{"en":"the cluster is quorate","fr":"le cluster a le quorum"}},{"words":{"en":"it has not joined or left HA","fr":"il n''a ni rejoint ni quitt\u00e9 la HA"}}],"secret":"","timeout_s":1800,"title":{"en":"Take snapshot before of VM 100 qemu100 on pve01","fr":"Prendre l''instantan\u00e9 before de VM 100 qemu100 sur pve01"}}],"undo":{"en":"Run /pve-cluster guest delsnapshot 100 before","fr":"Lancez /pve-cluster guest delsnapshot 100 before"},"v":1,"verb":"snapshot","words":{"en":"Take snapshot before of VM 100 qemu100 on pve01","fr":"Prendre l''instantan\u00e9 before de VM 100 qemu100 sur pve01"}}', '5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"@requester"}],"tickets":[],"typed":false}', '', '', 4102488002238185, 4102502402238185, 4102488002810105, 4102488002810105, 4102488902810105, 4102488003781385, 1, 'vm:8362:1e3d85', '', false, '', '', '{"en": "VM 100 qemu100 has the new snapshot before", "fr": "VM 100 qemu100 a le nouvel instantan\u00e9 before"}', NULL, 0, NULL, '', 0, false);
INSERT INTO public.request VALUES ('k24ahw7j9c', 'pending', 1, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"guest","after":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"before":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"guest.rollback-loses-data","fix":{"en":"The guest has no backup","fr":"L''invit\u00e9 n''a aucune sauvegarde"},"level":"warning","text":{"en":"Everything that VM 100 qemu100 has written since 2027-01-02 19:43:10 UTC is lost","fr":"Tout ce que VM 100 qemu100 a \u00e9crit depuis 2027-01-02 19:43:10 UTC sera perdu"}},{"blocks":false,"code":"guest.rollback-downtime","fix":null,"level":"warning","text":{"en":"VM 100 qemu100 is stopped at once, without a shutdown, and is down until it has booted again","fr":"VM 100 qemu100 est stopp\u00e9 net, sans arr\u00eat propre, et reste indisponible jusqu''\u00e0 son red\u00e9marrage"}},{"blocks":false,"code":"guest.snapshot-description","fix":null,"level":"note","text":{"en":"The snapshot''s description: \u201cRequested by alice through pve-cluster-bot\u201d","fr":"Description de l''instantan\u00e9\u00a0: \u00ab\u00a0Requested by alice through pve-cluster-bot\u00a0\u00bb"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"guest rollback 100 before","rests_on":{"by_ha":false,"cluster":"pve-prod","config_version":14,"guest_lock":"","guest_name":"qemu100","guest_node":"pve01","guest_pid":10000,"guest_status":"running","guest_type":"qemu","pending_options":[],"reverted_options":[],"rollback_step":0,"snapshot":"before","snapshot_time":1798918990,"told":"","vmid":100},"risk":"destructive","statement":null,"steps":[{"argv":["sh","-c","set -eu\ntool=$1 id=$2 name=$3 before=$4 after=$5 lock_file=$6 sid=${7:-} requested=${8:-} ram=${9:-}\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\nis_stopped() { if is_ct \"$1\"; then ! ct_runs \"$1\"; else is_vm \"$1\" && ! vm_runs \"$1\"; fi; }\nstate() { printf ''%s\\n'' \"$ha\" | sed -n \"s/^service $sid (\\([^,]*\\), \\([^,)]*\\).*/\\1 \\2/p\"; }\nfail() { echo \"ERROR: $*\" >&2; exit 1; }\nstatus=running\n! is_stopped \"$id\" || status=stopped\n[ \"$status\" = \"$before\" ] || fail \"guest $id is now $status. Nothing was changed\"\n[ ! -e \"$lock_file\" ] || flock -w 35 \"$lock_file\" true || fail \"another task is using guest $id. Nothing was changed\"\noption() { sed -s ''/^\\[/,$d'' /etc/pve/local/*/\"$id.conf\" | sed -n \"s/^$1: *//p\"; }\n[ -z \"$(option lock)\" ] || fail \"guest $id is now locked. Nothing was changed\"\n\nawait_ha() {\n  deadline=$(($(date +%s) + 180))\n  while :; do\n    ha=$(perl -le ''# ha-status\n$, = \" \";\nmy $decoder = eval { require JSON::XS; JSON::XS->new } || do { require JSON::PP; JSON::PP->new };\nsub text {\nopen my $file, \"<\", \"/etc/pve/$_[0]\" or return $!{ENOENT} ? \"\" : die \"$_[0]: $!\\n\";\nsysread($file, my $text, 1 << 21) // die \"$_[0]: $!\\n\";\nreturn $text;\n}\nsub json {\neval { $decoder->decode(text($_[0])) }\n|| do { select undef, undef, undef, 0.1; $decoder->decode(text($_[0]) || \"{}\") };\n}\nsub health { my $age = time - $_[0]; $age > 30 ? \"old timestamp - dead?\" : $age < -2 ? \"detected time drift!\" : \"active\" }\nmy %homes = (text(\".vmlist\") || die \"/etc/pve is not mounted\\n\") =~ /\"(\\d+)\": *\\{ *\"node\": *\"([^\"]+)\"/g;\nmy ($manager, %wanted) = json(\"ha/manager_status\");\nfor (split /\\n\\s*\\n/, text(\"ha/resources.cfg\")) {\nmy ($kind, $id) = /^(vm|ct):\\s*(\\d+)\\s*$/m or next;\n$wanted{\"$kind:$id\"} = /^\\s+state\\s+(?!enabled)(\\w+)/m ? $1 : \"started\";\n}\nmy ($services, $disarm) = ($manager->{service_status} || {}, $manager->{disarm});\nmy $quorate = (stat \"/etc/pve/nodes\")[2] & 0200;\nprint \"quorum\", $quorate ? \"OK\" : \"No quorum\";\nmy $master = $manager->{master_node} && $manager->{timestamp} ? health($manager->{timestamp}) : \"\";\n$master = \"idle\" if $master && $master ne \"active\" && $quorate && !%wanted;\nprint \"master $manager->{master_node} ($master)\" if $master;\nprint \"fencing\", $disarm ? $disarm->{state} : $master eq \"active\" ? \"armed\" : \"standby\";\nmy %busy = map { ($_->{node} // \"\" => 1, $_->{target} // \"\" => 1) }\ngrep { ($_->{state} // \"stopped\") !~ /^(stopped|freeze|error|request_start)$/ } values %$services;\nfor my $node (sort keys %{ $manager->{node_status} }) {\nmy $lrm = json(\"nodes/$node/lrm_status\");\nmy ($mode, $state) = ($lrm->{mode} || \"active\", $lrm->{state} || \"unknown\");\nmy $health = $lrm->{timestamp} && health($lrm->{timestamp});\nprint \"lrm $node\", \"(\" . (!$health ? \"unable to read lrm status\"\n: $health ne \"active\" && $mode !~ /^(maintenance|disarm)$/ ? $health\n: $mode ne \"active\" ? \"$mode mode\"\n: $state eq \"wait_for_agent_lock\" && !$busy{$node} ? \"idle\" : $state) . \")\";\n}\nfor my $sid (sort keys %{ { %wanted, %$services } }) {\nmy ($service, $wanted, $home) = ($services->{$sid}, $wanted{$sid}, $homes{ $sid =~ s/.*://r });\nmy $now = $service && $service->{state} || \"queued\";\nmy $state = $disarm && $disarm->{mode} eq \"ignore\" ? \"ignore\"\n: !$wanted ? \"deleting\"\n: $wanted eq \"ignored\" ? \"ignored\"\n: !$home ? \"not found\"\n: $now eq \"stopped\" && $wanted eq \"started\" || $now eq \"started\" && !$service->{running} ? \"starting\"\n: $now eq \"started\" && $wanted =~ /^(stopped|disabled)$/ ? \"stopping\"\n: $now eq \"stopped\" && $wanted eq \"disabled\" ? \"disabled\"\n: $now eq \"error\" && $wanted eq \"disabled\" ? \"clearing error flag\" : $now;\nprint \"service $sid\", \"(\" . (($service ? $service->{node} : $home) // \"---\") . \", $state)\";\n}'' ha-status)\n    case $(state) in\n      *\" error\") fail \"HA could not stop $sid. It was not rolled back\" ;;\n      *\" stopped\") [ \"$1\" != stopped ] || return 0 ;;\n      *\" ignored\") ! manager=$(cat /etc/pve/ha/manager_status) || case $manager in *\"\\\"$sid\\\"\"*) ;; *) return 0 ;; esac ;;\n    esac\n    [ \"$(date +%s)\" -lt \"$deadline\" ] || fail \"HA has not set $sid to $1. It was not rolled back\"\n    sleep 1\n  done\n}\nresume() {\n  for _ in $(seq 900); do\n    case $goal:$(option lock) in stopped:* | *: | *:rollback) break ;; *) sleep 1 ;; esac\n  done\n  [ -z \"$(option lock)\" ] || goal=stopped\n  if [ -n \"$sid\" ]; then\n    case $goal:$requested in running:*) requested=started ;; *:disabled) ;; *) requested=stopped ;; esac\n    ha-manager set \"$sid\" --state \"$requested\"\n  elif [ \"$goal\" = running ] && is_stopped \"$id\"; then\n    for _ in $(seq 40); do pgrep -f \"qm cleanup $id \" >/dev/null || break; sleep 0.5; done\n    ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" start \"$id\" >\"$log\" 2>&1 || :\n    cat \"$log\"\n  fi\n  rm -f \"$log\"\n}\ngoal=$before log=$(mktemp)\ntrap resume EXIT\ntrap ''exit 1'' TERM\n\nif [ -n \"$sid\" ] && [ \"$before\" = running ]; then\n  ha-manager crm-command stop \"$sid\" 0\n  await_ha stopped\nfi\nif [ -n \"$ram\" ]; then\n  ha-manager set \"$sid\" --state ignored\n  await_ha ignored\nfi\n\nlast_task() { grep -s -m 1 \"rollback:$id:\" /var/log/pve/tasks/active | cut -d'' '' -f1; }\nearlier_task=$(last_task) generation=$(option vmgenid) attempt=1\nuntil ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" rollback \"$id\" \"$name\" >\"$log\" 2>&1; do\n  cat \"$log\"\n  [ \"$(option vmgenid)\" = \"$generation\" ] ||\n    fail \"the disks of guest $id are rolled back, but its RAM was not loaded: $(grep . \"$log\" | tail -n 1)\"\n  grep -q \"can''t lock file ''[^'']*/pve-migrate-\" \"$log\" || attempt=30\n  [ \"$attempt\" -lt 30 ] || fail \"the rollback of guest $id failed: $(grep . \"$log\" | tail -n 1)\"\n  attempt=$((attempt + 1))\ndone\ncat \"$log\"\n[ \"$(last_task)\" != \"$earlier_task\" ] || fail \"Proxmox VE has no rollback task for guest $id\"\ngoal=$after\n","roll-back-guest","qm","100","before","running","running","/run/lock/qemu-server/lock-100.conf"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\nis ''name of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\" qemu100\nis ''lock of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\" ''''\nmembers=$(cat /etc/pve/.members)\nprintf ''%s\\n'' \"$members\" | grep -q ''\"quorate\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\nis ''HA''\"''\"''s entries for vm:100'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\" 0\nis \"time of snapshot before\" \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[before\\]/,/^$/ s/^snaptime: *//p'')\" 1798918990\n","key_commands":["\"$tool\" rollback \"$id\" \"$name\""],"kill_on_timeout":false,"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"VM 100 qemu100 is on pve01 under this name","fr":"VM 100 qemu100 est sur pve01 sous ce nom"}},{"words":{"en":"it is not locked","fr":"il n''est pas verrouill\u00e9"}},{"words":{"en":"the cluster is quorate","fr":"le cluster a le quorum"}},{"words":{"en":"it has not joined or left HA","fr":"il n''a ni rejoint ni quitt\u00e9 la HA"}},{"words":{"en":"snapshot before has not been replaced","fr":"l''instantan\u00e9 before n''a pas \u00e9t\u00e9 remplac\u00e9"}}],"secret":"","timeout_s":1800,"title":{"en":"Roll back VM 100 qemu100 to before","fr":"Ramener VM 100 qemu100 \u00e0 before"}},{"argv":["sh","-c","set -eu\ntool=$1 id=$2 up_s=${3:-0} is_retried=${4:-}\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\nis_stopped() { if is_ct \"$1\"; then ! ct_runs \"$1\"; else is_vm \"$1\" && ! vm_runs \"$1\"; fi; }\nrun_state() {\n  perl -MIO::Socket::UNIX -e ''$SIG{ALRM} = sub { exit }; alarm 5; $qmp = IO::Socket::UNIX->new(shift) or exit; <$qmp>;\n    for $command (\"qmp_capabilities\", \"query-status\") {\n      print $qmp qq({\"execute\": \"$command\"}\\n); do { $_ = <$qmp> // exit } until /^[{]\"(return|error)\"/ }\n    print /\"status\": \"([\\w-]+)\"/'' \"/run/qemu-server/$1.qmp\" || :\n}\nguest_status() {\n  if is_stopped \"$1\"; then echo stopped\n  elif is_ct \"$1\"; then echo running\n  elif is_vm \"$1\"; then qmp_status=$(run_state \"$1\"); echo \"${qmp_status:-running}\"\n  else echo \"guest $1 is not on this node\" >&2; return 2; fi\n}\nis_running() { [ \"$(guest_status \"$id\")\" = running ]; }\nlog=$(mktemp)\ntrap ''rm -f \"$log\"'' EXIT\nstart() {\n  ! is_running || return 0\n  ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" start \"$id\" >\"$log\" 2>&1 || { sleep 10; is_running; } || {\n    echo \"ERROR: guest $id did not start: $(grep . \"$log\" | tail -n 3 | tr ''\\n'' '' '')\" >&2\n    return 1\n  }\n  cat \"$log\"\n  sleep \"$up_s\"\n}\nstart || [ -n \"$is_retried\" ]\n","start-guest","qm","100","0"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\n","key_commands":["\"$tool\" start \"$id\""],"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}}],"secret":"","timeout_s":600,"title":{"en":"Start 100 qemu100","fr":"D\u00e9marrer 100 qemu100"}},{"argv":["sh","-c","set -eu\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\nis_stopped() { if is_ct \"$1\"; then ! ct_runs \"$1\"; else is_vm \"$1\" && ! vm_runs \"$1\"; fi; }\nfailed=\nfor id; do\n  [ -d /etc/pve/local/ ] || exit 75\n  ! is_stopped \"$id\" || failed=\"$failed $id\"\ndone\n[ -z \"$failed\" ] || { echo \"guests are not running:$failed\" >&2; exit 1; }\n","guests-running","100"],"guard":"","on":"pve01","secret":"","timeout_s":600,"title":{"en":"Check that the guests run","fr":"V\u00e9rifier que les invit\u00e9s tournent"},"wait":true}],"undo":{"en":"A rollback cannot be undone","fr":"Un retour arri\u00e8re est irr\u00e9versible"},"v":1,"verb":"rollback","words":{"en":"Roll back VM 100 qemu100 on pve01 to snapshot before","fr":"Ramener VM 100 qemu100 sur pve01 \u00e0 l''instantan\u00e9 before"}}', 'fa4dc0b2351b7a078470c9cd29796dc272a65f4a5b9ceec88c31ce897b99fc32', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"operators"}],"tickets":[],"typed":false}', '', '', 4102488005541263, 4102502405541263, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495205541263, '', 0, false);
INSERT INTO public.request VALUES ('ehjdqnx7ud', 'running', 6, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"guest","after":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"before":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"guest.backup-suspends","fix":null,"level":"warning","text":{"en":"CT 102 lxc102 is suspended while its changed files are copied, because its storage cannot take snapshots","fr":"CT 102 lxc102 est suspendu pendant la copie de ses fichiers modifi\u00e9s, car son stockage ne prend pas d''instantan\u00e9s"}},{"blocks":false,"code":"guest.backup-kept","fix":null,"level":"note","text":{"en":"Nothing is pruned. The retention on local keeps all backups","fr":"Rien n''est purg\u00e9. La r\u00e9tention de local conserve toutes les sauvegardes"}},{"blocks":false,"code":"policy.not-routine","fix":null,"level":"note","text":{"en":"Not routine, so it needs approval: the checks cannot rule out harm to a guest or its data","fr":"Cette modification n''est pas courante et doit donc \u00eatre approuv\u00e9e\u00a0: les v\u00e9rifications n''excluent pas un dommage pour un invit\u00e9 ou ses donn\u00e9es"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"guest backup 102 --storage local","rests_on":{"backup_duration_s":600,"cluster":"pve-prod","config_version":14,"guest_list":[{"backup_storage":"local","by_ha":false,"cluster":"pve-prod","config_version":14,"guest_lock":"","guest_name":"lxc102","guest_node":"pve01","guest_status":"running","guest_type":"lxc","pending_options":[],"vmid":102}]},"risk":"change","statement":null,"steps":[{"argv":["sh","-c","set -u\ntasks=/var/log/pve/tasks\nlist_tasks() { grep -ao ''^UPID:[^ ]*:vzdump:[0-9]*:root@pam:'' \"$tasks/active\" 2>/dev/null; }\nfind_task() {\n  for upid in $(list_tasks); do\n    case $earlier in *\"$upid\"*) continue ;; esac\n    if grep -aqs ''^INFO: starting new backup job: .*manual backup by pve-cluster-bot'' \"$tasks\"/?/\"$upid\"; then\n      echo \"started task $upid\"\n      exit 0\n    fi\n  done\n}\nearlier=$(list_tasks)\n${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} vzdump \"$@\" &\nclient=$!\ndeadline=$(($(date +%s) + 150))\nwhile kill -0 \"$client\" 2>/dev/null; do\n  find_task\n  if [ \"$(date +%s)\" -ge \"$deadline\" ]; then\n    kill \"$client\"\n    echo \"ERROR: the backup did not begin within 150 s\" >&2\n    exit 1\n  fi\n  sleep 0.2\ndone\nfind_task\nif wait \"$client\"; then echo \"ERROR: vzdump started no task\" >&2; fi\nexit 1\n","start-backup","102","--storage","local","--mode","snapshot","--remove","0","--prune-backups","keep-all=1","--protected","0","--lockwait","0","--stop","0","--script","","--notes-template","{{guestname}}, manual backup by pve-cluster-bot","--compress","zstd"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\nconf=$(cat /etc/pve/nodes/pve01/lxc/102.conf)\nis ''name of guest 102'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^hostname:[[:space:]]*//p'')\" lxc102\nis ''lock of guest 102'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^lock:[[:space:]]*//p'')\" ''''\nmembers=$(cat /etc/pve/.members)\nprintf ''%s\\n'' \"$members\" | grep -q ''\"quorate\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\nis ''HA''\"''\"''s entries for ct:102'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^ct: *102$'' || true)\" 0\n","key_commands":["vzdump \"$@\""],"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"CT 102 lxc102 is on pve01 under this name","fr":"CT 102 lxc102 est sur pve01 sous ce nom"}},{"words":{"en":"it is not locked","fr":"il n''est pas verrouill\u00e9"}},{"words":{"en":"the cluster is quorate","fr":"le cluster a le quorum"}},{"words":{"en":"it has not joined or left HA","fr":"il n''a ni rejoint ni quitt\u00e9 la HA"}}],"secret":"","timeout_s":270,"title":{"en":"Start the backup of CT 102 lxc102 to local","fr":"Lancer la sauvegarde de CT 102 lxc102 vers local"}},{"argv":["sh","-c","set -u\nupid=$1 wanted=${2:-}\nIFS=: read -r _ node pid since at _ <<END\n$upid\nEND\npid=$((0x$pid))\nlog=/var/log/pve/tasks/${at#???????}/$upid\nis_running() {\n  stat=$(cat \"/proc/$pid/stat\" 2>/dev/null) || return 1\n  stat=${stat##*) }\n  [ \"${stat%% *}\" != Z ] && [ \"$(echo \"$stat\" | cut -d'' '' -f20)\" = \"$((0x$since))\" ]\n}\ninterrupt() {\n  sent=/run/pve-cluster-bot/stop-$pid-$at-$(grep -ac ''^INFO: backup mode: '' \"$log\")\n  if mkdir \"$sent\" 2>/dev/null; then\n    kill -s TERM -- \"-$pid\"\n  elif [ \"$(($(date +%s) - $(stat -c %Y \"$sent\")))\" -ge 60 ]; then\n    pvesh delete \"/nodes/$node/tasks/$upid\"\n    return 1\n  fi\n}\nif [ \"$wanted\" = stop ]; then\n  mkdir -p /run/pve-cluster-bot\n  for _ in $(seq 25); do\n    is_running && interrupt || break\n    sleep 0.2\n  done\nfi\nif is_running; then\n  guest=$(sed -n ''s/^INFO: Starting Backup of VM \\([0-9]*\\).*/\\1/p'' \"$log\" | tail -n 1)\n  echo \"${guest:+$guest: }$(tail -n 1 \"$log\" | sed ''s/^INFO: *//'' | cut -c 1-160)\"\n  exit 75\nfi\ntail -n 1 \"$log\" | grep -aq ''^TASK '' || sleep 1\ngrep -aE ''^(INFO: Finished Backup of VM|ERROR: Backup of VM|TASK) '' \"$log\" |\n  sed \"s/command ''\\([^ '']*\\).*'' failed/command ''\\1'' failed/\" | cut -c 1-200\ntail -n 1 \"$log\" | grep -aqE ''^TASK (OK|WARNINGS)'' && exit 0\ntail -n 1 \"$log\" | grep -aq ''^TASK '' || echo \"ERROR: the task ended without a result\"\nexit 1\n","follow-backup"],"guard":"","on":"pve01","secret":"","timeout_s":604800,"title":{"en":"Follow the task on pve01","fr":"Suivre la t\u00e2che sur pve01"},"wait":true}],"undo":{"en":"Stop ends the task. A finished backup can be removed in Proxmox VE","fr":"Arr\u00eater met fin \u00e0 la t\u00e2che. Une sauvegarde termin\u00e9e peut \u00eatre supprim\u00e9e dans Proxmox VE"},"v":1,"verb":"backup","words":{"en":"Back up CT 102 lxc102 to local","fr":"Sauvegarder CT 102 lxc102 vers local"}}', '1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"operators"}],"tickets":[],"typed":false}', '', '', 4102488007081940, 4102502407081940, 4102488008116918, 4102488008116918, 4102488908116918, NULL, 1, 'vm:8362:1e3d85', '', false, '', '', NULL, NULL, 0, NULL, '', 0, true);
INSERT INTO public.request_step VALUES ('926fd2n6ax', 0, 'done', 1, '0b555bb9-9722-4711-bd51-01b9da5a512f', 0, '', 4102488003290583, 4102488003630918);
INSERT INTO public.request_step VALUES ('k24ahw7j9c', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('k24ahw7j9c', 1, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('k24ahw7j9c', 2, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('ehjdqnx7ud', 1, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('ehjdqnx7ud', 0, 'done', 1, '0b555bb9-9722-4711-bd51-01b9da5a512f', 0, 'started task UPID:pve01:00001388:000709C9:6B395354:vzdump:102:root@pam:
', 4102488009073000, 4102488009446400);
INSERT INTO public.request_vote VALUES ('926fd2n6ax', 'T0LOCAL/U0ALICE', 0, 'approve', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'alice', '5d7595745861e5fc77b6c449ac6925eb65dafcd8eea8066ecdfe7a1f65ae987f', 4102488002810105, 'button', '', '', '["operators"]');
INSERT INTO public.request_vote VALUES ('ehjdqnx7ud', 'T0LOCAL/U0BOB', 0, 'approve', '{"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}', 'bob', '1e37ac9fe315c824c11813393fc5855d8217aef40934ac133334725003c5f6ca', 4102488008116918, 'modal', '', '', '["operators"]');
INSERT INTO public.sight VALUES ('pve-prod', 4102488000608323, 0, '{"at_us": 4102488000608323, "verdicts": {"status": {"level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "summary": {"en": "pve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures", "fr": "pve-prod a le quorum\u00a0: 5 voix sur 5. Tol\u00e8re encore 2 pannes", "values": {}, "is_literal": true, "code": ""}}, "links status": {"level": "good", "text": {"en": "All connected: 12 connections over 2 links", "fr": "Tout est connect\u00e9\u00a0: 12 connexions sur 2 liens", "values": {}, "is_literal": true, "code": ""}, "summary": null}, "certs status": {"level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "summary": {"en": "Certificates read on 4 nodes", "fr": "Certificats lus sur 4 n\u0153uds", "values": {}, "is_literal": true, "code": ""}}}, "troubles": [{"about": "ends pve02 pveproxy-ssl.pem", "level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "fix": {"en": "Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "fr": "Renouvelez-le aupr\u00e8s de son \u00e9metteur\u00a0: pvecm ne modifie jamais pveproxy-ssl.pem. Pour utiliser ACME\u00a0: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "values": {}, "is_literal": true, "code": ""}, "by": "certs status", "command": "", "subject": {"nodes": ["pve02"], "guests": [], "storage": "", "link": null}, "faults": []}], "mute": [], "unchecked": [], "ceph_restart_effects": {}, "unchecked_guests": [], "figures": {"nodes": [{"name": "pve01", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve01", "used": 12884901888, "total": 103079215104}}, {"name": "pve02", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve02", "used": 12884901888, "total": 103079215104}}, {"name": "pve03", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve03", "used": 12884901888, "total": 103079215104}}, {"name": "pve04", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve04", "used": 12884901888, "total": 103079215104}}], "backups": {"failed": 0, "overdue": 0, "uncovered": 9, "unknown": 0}, "guest_names": "100 qemu100\n101 qemu101\n102 lxc102\n200 qemu200\n201 qemu201\n202 lxc202\n300 qemu300\n301 qemu301\n302 lxc302", "sound_backups": {"ok": 0, "pending": 0, "exempt": 0}}, "quiet_faults": []}', '{"judged_us": 4102488000608323, "suspected": {"ends pve02 pveproxy-ssl.pem": 4102488000608323}, "missed": [], "meant": [], "incidents": [], "ahead_us": 0, "failures": [], "contact": {"channel": "C0OPS", "every_us": 60000000, "hosts": ["SHA256:D2zNfh6aTZnO2R0d7jXaEOZzF5QjTDTxNqIAp7MDPSc", "SHA256:MWB+0O2LSJPBY4/ekQUgaXQeUi7svQMXWbQTYwFEC8o", "SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA", "SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU"], "membership_timeout_us": 7150000, "absent": [], "silence": null, "drops": null}, "shutdowns": [], "closed_alerts": [], "away_us": {"pve01": 4101588000608323, "pve02": 4101588000608323, "pve03": 4101588000608323, "pve04": 4101588000608323}}');
INSERT INTO public.snooze VALUES ('tasks:pve-prod', 'dismissal', 'UPID:pve02:00001388:0007A120:F486FFC0:qmstart:200:root@pam:200', '', 'warning', 'alice', 'test VM', 4102488001197539, 4134110401197539);
SELECT pg_catalog.setval('public.inbox_id_seq', 6, true);
SELECT pg_catalog.setval('public.outbox_id_seq', 4, true);
SELECT pg_catalog.setval('public.procrastinate_events_id_seq', 4, true);
SELECT pg_catalog.setval('public.procrastinate_jobs_id_seq', 2, true);
SELECT pg_catalog.setval('public.procrastinate_periodic_defers_id_seq', 1, false);
SELECT pg_catalog.setval('public.procrastinate_workers_id_seq', 1, true);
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
ALTER TABLE ONLY public.open_measures
    ADD CONSTRAINT pk_open_measures PRIMARY KEY (cluster);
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
ALTER TABLE ONLY public.snooze
    ADD CONSTRAINT pk_snooze PRIMARY KEY (cluster, kind, about);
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
CREATE INDEX ix_request_cluster_state_created_us ON public.request USING btree (cluster, state, created_us);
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
CREATE UNIQUE INDEX uq_request_busy_cluster ON public.request USING btree (cluster) WHERE (((state)::text = ANY ((ARRAY['indeterminate'::character varying, 'running'::character varying])::text[])) AND (NOT is_background));
CREATE UNIQUE INDEX uq_request_child ON public.request USING btree (parent_id, "position") WHERE ((parent_id)::text <> ''::text);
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
CREATE TRIGGER request_link BEFORE UPDATE ON public.request FOR EACH ROW EXECUTE FUNCTION public.request_link_stays();

ALTER TABLE public.request ENABLE ALWAYS TRIGGER request_link;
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
