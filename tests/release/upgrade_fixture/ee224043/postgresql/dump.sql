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
INSERT INTO public.alembic_version VALUES ('0015');
INSERT INTO public.audit_anchor VALUES ('receipts', 24, 0, 0, NULL);
INSERT INTO public.audit_blob VALUES ('70c6830454f4c4684e42443090cfa81534364b53d7302420c245c39f8cde05fa', 'auyer7xsr7', 109, '\x752bc57fdf9196d42bc9c9a0bf9d72b4', '\x7374617274696e67206d6967726174696f6e206f6620564d2031303020746f206e6f64652027707665303227202831302e302e302e3132290a6d6967726174696f6e2066696e6973686564207375636365737366756c6c7920286475726174696f6e2030303a30303a3230290a', NULL);
INSERT INTO public.audit_checkpoint VALUES (1, 'fb132ca4-d300-42eb-b119-8f5dbd9f95f4', 7, '6014f73821eadfb2e99f08fd83d908bf49979e3c52314f23dc5caa313907b0f1', '3ee3eebf964b384a225aa05794c4c988195f2bc102820eafb175f9f8f59af107', 4102488000836100, 'ec857436f7b51600', 'ebc6db6de6ad585cc2ba1f7dd290ef21651aef4ba0d8d9bad7241a44235c048a620750fb0d167778103be8a1bd73175016cd1373fe1ede4472f1351fa258130f', '["756270e830a27aa46ef8e6a91808b914bfb95fa2ae46ebe83a7f1425308aa235", "e8232a7cad972f98bbed32c362a21869b8a83143d0972f10ea7cbdb17b4eff7f", "a73dc176d064f448b87303fa4501cf1463050f1926a95e7f7bc33245b7ca1f2a"]');
INSERT INTO public.audit_checkpoint VALUES (2, 'fb132ca4-d300-42eb-b119-8f5dbd9f95f4', 36, '0a3041b4ad1411e87f3cbff261d72c5fdca80c488856dac27a150d2ee5fee946', '72d56734825396434ba8b0796de50ad4df757592a79ab45cc92c37962f904250', 4102488010030075, 'ec857436f7b51600', 'c9e63cc5888f3ee3fd689b1924e79a9c34a8127d9f7c91ed5cae94b71872fd426e31c3615f8e93971fdcf3a314c1fb536c4ee892bc45669537b7930a3fafef03', '["94a5f643e0cb810a6baae6a4586623b6fb87e9accaa901f1e617c04e953940c7", "b383a406d4227c47b900f0eb3592d7183987465c13194a3eb68134b39e22cae0"]');
INSERT INTO public.audit_event VALUES (1, 1, '2677837e-025d-472c-bf4f-8ffb4773d1e4', 4102488000000000, 'ledger.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000000000,"cluster":null,"detail":{"deployment":"fb132ca4-d300-42eb-b119-8f5dbd9f95f4","schema":"0015"},"event_id":"2677837e-025d-472c-bf4f-8ffb4773d1e4","kind":"ledger.started","outcome":null,"request_id":null,"seq":1,"v":1}', '0000000000000000000000000000000000000000000000000000000000000000', 'e572e1bd69a742b895107013cbce52eeec35d368938879d29debe07760f394c9');
INSERT INTO public.audit_event VALUES (1, 2, '81c06269-8dc0-4274-a116-d5a23461f186', 4102488000027520, 'config.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000027520,"cluster":null,"detail":{"changed":{"audit.digest_reads":{"before":null,"now":"True"},"audit.every_min":{"before":null,"now":"15"},"audit.former_keys":{"before":null,"now":"[]"},"audit.key":{"before":null,"now":"file:audit.key"},"audit.sign_promptly":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-new.bmc.new01.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-new.bmc.new01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new01.identity":{"before":null,"now":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a"},"clusters.pve-new.bmc.new01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new01.port":{"before":null,"now":"34505"},"clusters.pve-new.bmc.new01.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new01.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new02.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-new.bmc.new02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new02.identity":{"before":null,"now":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2"},"clusters.pve-new.bmc.new02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new02.port":{"before":null,"now":"44869"},"clusters.pve-new.bmc.new02.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new02.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new03.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-new.bmc.new03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new03.identity":{"before":null,"now":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855"},"clusters.pve-new.bmc.new03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new03.port":{"before":null,"now":"41513"},"clusters.pve-new.bmc.new03.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new03.user":{"before":null,"now":"admin"},"clusters.pve-new.channels":{"before":null,"now":"[C0NEW]"},"clusters.pve-new.default":{"before":null,"now":"False"},"clusters.pve-new.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 42721}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 42739}]"},"clusters.pve-new.protected_guests":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-new.qnetd.port":{"before":null,"now":"46397"},"clusters.pve-prod.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-prod.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-prod.bmc.pve01.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-prod.bmc.pve01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve01.identity":{"before":null,"now":"uuid:14febab0-a6e5-5817-96da-9663819897ae"},"clusters.pve-prod.bmc.pve01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve01.port":{"before":null,"now":"40315"},"clusters.pve-prod.bmc.pve01.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve01.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve02.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-prod.bmc.pve02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve02.identity":{"before":null,"now":"uuid:3b712774-7956-5f38-bb3e-911137f7b063"},"clusters.pve-prod.bmc.pve02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve02.port":{"before":null,"now":"33051"},"clusters.pve-prod.bmc.pve02.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve02.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve03.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-prod.bmc.pve03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve03.identity":{"before":null,"now":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839"},"clusters.pve-prod.bmc.pve03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve03.port":{"before":null,"now":"29418"},"clusters.pve-prod.bmc.pve03.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve03.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve04.fingerprint":{"before":null,"now":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E"},"clusters.pve-prod.bmc.pve04.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve04.identity":{"before":null,"now":"uuid:b575793b-13ef-591b-b146-a5284f781687"},"clusters.pve-prod.bmc.pve04.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve04.port":{"before":null,"now":"46137"},"clusters.pve-prod.bmc.pve04.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve04.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve04.user":{"before":null,"now":"admin"},"clusters.pve-prod.channels":{"before":null,"now":"[C0OPS]"},"clusters.pve-prod.default":{"before":null,"now":"True"},"clusters.pve-prod.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]"},"clusters.pve-prod.protected_guests":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-prod.qnetd.port":{"before":null,"now":"45117"},"clusters.pve-prod.watch.every_s":{"before":null,"now":"60"},"clusters.pve-prod.watch.hours":{"before":null,"now":""},"commands.restart-unit.argv":{"before":null,"now":"systemctl restart ''{unit}''"},"commands.restart-unit.check":{"before":null,"now":"systemctl is-active ''{unit}''"},"commands.restart-unit.description":{"before":null,"now":"Restart a systemd unit"},"commands.restart-unit.parameters":{"before":null,"now":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}"},"commands.restart-unit.timeout_s":{"before":null,"now":"200"},"http.host":{"before":null,"now":"127.0.0.1"},"http.port":{"before":null,"now":"0"},"reminders.first_h":{"before":null,"now":"8"},"reminders.then_every_h":{"before":null,"now":"24"},"slack.app_token":{"before":null,"now":"file:app_token"},"slack.base_url":{"before":null,"now":"http://127.0.0.1:34357/api/"},"slack.bot_token":{"before":null,"now":"file:bot_token"},"slack.language":{"before":null,"now":"en"},"slack.signing_secret":{"before":null,"now":"file:signing_secret"},"slack.teams":{"before":null,"now":"[]"},"slack.transport":{"before":null,"now":"socket"},"ssh.agent":{"before":null,"now":"False"},"ssh.connect_timeout_s":{"before":null,"now":"5"},"ssh.jump":{"before":null,"now":""},"ssh.keepalive_s":{"before":null,"now":"15"},"ssh.key":{"before":null,"now":"/proc/self/cwd/id_ed25519"},"ssh.known_hosts":{"before":null,"now":"/proc/self/cwd/known_hosts"},"ssh.login_timeout_s":{"before":null,"now":"10"},"ssh.max_sessions":{"before":null,"now":"8"},"ssh.reader":{"before":null,"now":"False"},"ssh.sudo":{"before":null,"now":"False"},"ssh.user":{"before":null,"now":"root"}},"is_first":true,"now":{"audit.digest_reads":"True","audit.every_min":"15","audit.former_keys":"[]","audit.key":"file:audit.key","audit.reading.everybody":"clusters","audit.reading.timezone":"UTC","audit.sign_promptly":"False","clusters.pve-new.backup_exempt.all":"False","clusters.pve-new.backup_exempt.guests":"[]","clusters.pve-new.backup_exempt.pools":"[]","clusters.pve-new.backup_exempt.tags":"[]","clusters.pve-new.bmc.new01.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-new.bmc.new01.host":"127.0.0.1","clusters.pve-new.bmc.new01.identity":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a","clusters.pve-new.bmc.new01.password":"file:bmc_password","clusters.pve-new.bmc.new01.port":"34505","clusters.pve-new.bmc.new01.protocol":"redfish","clusters.pve-new.bmc.new01.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new01.user":"admin","clusters.pve-new.bmc.new02.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-new.bmc.new02.host":"127.0.0.1","clusters.pve-new.bmc.new02.identity":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2","clusters.pve-new.bmc.new02.password":"file:bmc_password","clusters.pve-new.bmc.new02.port":"44869","clusters.pve-new.bmc.new02.protocol":"redfish","clusters.pve-new.bmc.new02.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new02.user":"admin","clusters.pve-new.bmc.new03.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-new.bmc.new03.host":"127.0.0.1","clusters.pve-new.bmc.new03.identity":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855","clusters.pve-new.bmc.new03.password":"file:bmc_password","clusters.pve-new.bmc.new03.port":"41513","clusters.pve-new.bmc.new03.protocol":"redfish","clusters.pve-new.bmc.new03.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new03.user":"admin","clusters.pve-new.channels":"[C0NEW]","clusters.pve-new.default":"False","clusters.pve-new.nodes":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 42721}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 42739}]","clusters.pve-new.protected_guests":"[]","clusters.pve-new.qnetd.fingerprints":"[]","clusters.pve-new.qnetd.host":"127.0.0.1","clusters.pve-new.qnetd.name":"qnetd","clusters.pve-new.qnetd.port":"46397","clusters.pve-prod.backup_exempt.all":"False","clusters.pve-prod.backup_exempt.guests":"[]","clusters.pve-prod.backup_exempt.pools":"[]","clusters.pve-prod.backup_exempt.tags":"[]","clusters.pve-prod.bmc.pve01.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-prod.bmc.pve01.host":"127.0.0.1","clusters.pve-prod.bmc.pve01.identity":"uuid:14febab0-a6e5-5817-96da-9663819897ae","clusters.pve-prod.bmc.pve01.password":"file:bmc_password","clusters.pve-prod.bmc.pve01.port":"40315","clusters.pve-prod.bmc.pve01.protocol":"redfish","clusters.pve-prod.bmc.pve01.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve01.user":"admin","clusters.pve-prod.bmc.pve02.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-prod.bmc.pve02.host":"127.0.0.1","clusters.pve-prod.bmc.pve02.identity":"uuid:3b712774-7956-5f38-bb3e-911137f7b063","clusters.pve-prod.bmc.pve02.password":"file:bmc_password","clusters.pve-prod.bmc.pve02.port":"33051","clusters.pve-prod.bmc.pve02.protocol":"redfish","clusters.pve-prod.bmc.pve02.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve02.user":"admin","clusters.pve-prod.bmc.pve03.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-prod.bmc.pve03.host":"127.0.0.1","clusters.pve-prod.bmc.pve03.identity":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839","clusters.pve-prod.bmc.pve03.password":"file:bmc_password","clusters.pve-prod.bmc.pve03.port":"29418","clusters.pve-prod.bmc.pve03.protocol":"redfish","clusters.pve-prod.bmc.pve03.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve03.user":"admin","clusters.pve-prod.bmc.pve04.fingerprint":"7B:CE:DF:48:F6:CD:80:6F:08:66:5B:58:61:6C:9E:94:92:5F:FA:8A:65:A1:9A:1C:54:F8:99:78:CF:DD:72:1E","clusters.pve-prod.bmc.pve04.host":"127.0.0.1","clusters.pve-prod.bmc.pve04.identity":"uuid:b575793b-13ef-591b-b146-a5284f781687","clusters.pve-prod.bmc.pve04.password":"file:bmc_password","clusters.pve-prod.bmc.pve04.port":"46137","clusters.pve-prod.bmc.pve04.protocol":"redfish","clusters.pve-prod.bmc.pve04.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve04.user":"admin","clusters.pve-prod.channels":"[C0OPS]","clusters.pve-prod.default":"True","clusters.pve-prod.nodes":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]","clusters.pve-prod.protected_guests":"[]","clusters.pve-prod.qnetd.fingerprints":"[]","clusters.pve-prod.qnetd.host":"127.0.0.1","clusters.pve-prod.qnetd.name":"qnetd","clusters.pve-prod.qnetd.port":"45117","clusters.pve-prod.watch.every_s":"60","clusters.pve-prod.watch.hours":"","commands.restart-unit.argv":"systemctl restart ''{unit}''","commands.restart-unit.check":"systemctl is-active ''{unit}''","commands.restart-unit.description":"Restart a systemd unit","commands.restart-unit.parameters":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}","commands.restart-unit.timeout_s":"200","groups.operators.people":"[T0LOCAL/U0ALICE, T0LOCAL/U0BOB]","groups.operators.usergroups":"[]","http.host":"127.0.0.1","http.port":"0","people.operator.accounts":"[T0LOCAL/U0CAROL]","people.operator.logins":"[root]","policy":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}, {actions = [], approvals = [{count = 1, group = operators}], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = None, groups = [operators], hours = , reason = False, risks = [change, destructive], scheduled_hours = , self_confirm_routine = True, ticket = , typed = False}]","reminders.first_h":"8","reminders.then_every_h":"24","slack.app_token":"file:app_token","slack.base_url":"http://127.0.0.1:34357/api/","slack.bot_token":"file:bot_token","slack.language":"en","slack.signing_secret":"file:signing_secret","slack.teams":"[]","slack.transport":"socket","ssh.agent":"False","ssh.connect_timeout_s":"5","ssh.jump":"","ssh.keepalive_s":"15","ssh.key":"/proc/self/cwd/id_ed25519","ssh.known_hosts":"/proc/self/cwd/known_hosts","ssh.login_timeout_s":"10","ssh.max_sessions":"8","ssh.reader":"False","ssh.sudo":"False","ssh.user":"root"}},"event_id":"81c06269-8dc0-4274-a116-d5a23461f186","kind":"config.changed","outcome":"changed","request_id":null,"seq":2,"v":1}', 'e572e1bd69a742b895107013cbce52eeec35d368938879d29debe07760f394c9', '8359627cdf41b918c6863e2a0ad002848080af8ba5f75a34e53333626f938cbf');
INSERT INTO public.audit_event VALUES (1, 3, '0750ae58-4f4c-4a56-9e2e-88fcc3ab0eea', 4102488000052329, 'policy.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000052329,"cluster":null,"detail":{"changed":{"audit.reading.everybody":{"before":null,"now":"clusters"},"audit.reading.timezone":{"before":null,"now":"UTC"},"groups.operators.people":{"before":null,"now":"[T0LOCAL/U0ALICE, T0LOCAL/U0BOB]"},"groups.operators.usergroups":{"before":null,"now":"[]"},"policy":{"before":null,"now":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}, {actions = [], approvals = [{count = 1, group = operators}], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = None, groups = [operators], hours = , reason = False, risks = [change, destructive], scheduled_hours = , self_confirm_routine = True, ticket = , typed = False}]"}}},"event_id":"0750ae58-4f4c-4a56-9e2e-88fcc3ab0eea","kind":"policy.changed","outcome":"changed","request_id":null,"seq":3,"v":1}', '8359627cdf41b918c6863e2a0ad002848080af8ba5f75a34e53333626f938cbf', '0482a135757faf3112a59e2aa8923ea7709b5fd833a70c565387a33a557ad85d');
INSERT INTO public.audit_event VALUES (1, 4, '40583662-bcc9-493a-822c-91c7ea61fe12', 4102488000058084, 'person.linked', 'bot', NULL, NULL, NULL, 'linked', '{"action":null,"actor":"bot","at_us":4102488000058084,"cluster":null,"detail":{"changed":{"people.operator.accounts":{"before":null,"now":"[T0LOCAL/U0CAROL]"},"people.operator.logins":{"before":null,"now":"[root]"}},"person":"operator"},"event_id":"40583662-bcc9-493a-822c-91c7ea61fe12","kind":"person.linked","outcome":"linked","request_id":null,"seq":4,"v":1}', '0482a135757faf3112a59e2aa8923ea7709b5fd833a70c565387a33a557ad85d', 'e150519ef5f6a6bb2fefa26bae426cb6d84be4c54d21eeee8b83c5ef337b5c2f');
INSERT INTO public.audit_event VALUES (1, 5, 'eb982edf-4f11-4366-b805-3f037defd7bc', 4102488000068339, 'bot.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000068339,"cluster":null,"detail":{"clusters":["pve-new","pve-prod"]},"event_id":"eb982edf-4f11-4366-b805-3f037defd7bc","kind":"bot.started","outcome":null,"request_id":null,"seq":5,"v":1}', 'e150519ef5f6a6bb2fefa26bae426cb6d84be4c54d21eeee8b83c5ef337b5c2f', 'cf7e7efb348bb144d3a5e5337b16504d6fdeb5023e4c71af8e835da6743c2092');
INSERT INTO public.audit_event VALUES (1, 6, 'e89566a5-b1ca-481b-9a2c-f6abf9c59115', 4102488000776161, 'clock.ahead', 'bot', NULL, NULL, NULL, 'ahead', '{"action":null,"actor":"bot","at_us":4102488000776161,"cluster":null,"detail":{"lead_us":2303669981163843},"event_id":"e89566a5-b1ca-481b-9a2c-f6abf9c59115","kind":"clock.ahead","outcome":"ahead","request_id":null,"seq":6,"v":1}', 'cf7e7efb348bb144d3a5e5337b16504d6fdeb5023e4c71af8e835da6743c2092', '265b7abac8f956cc3c403dcc42566b84fa8763136c8f7045ffd4116fa312e7a5');
INSERT INTO public.audit_event VALUES (1, 7, '7e184d92-fdca-4bd3-bf52-569f04be9a42', 4102488000776161, 'audit.key_changed', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000776161,"cluster":null,"detail":{"before":null,"key_id":"ec857436f7b51600","public":"359400daf4d5f25f301229f3c3768686d0f68a3fcbf5654f6349ba881613e07a"},"event_id":"7e184d92-fdca-4bd3-bf52-569f04be9a42","kind":"audit.key_changed","outcome":null,"request_id":null,"seq":7,"v":1}', '265b7abac8f956cc3c403dcc42566b84fa8763136c8f7045ffd4116fa312e7a5', '3ee3eebf964b384a225aa05794c4c988195f2bc102820eafb175f9f8f59af107');
INSERT INTO public.audit_event VALUES (1, 8, '5d3d877b-88c7-468f-9d6e-be5b986f9270', 4102488000860441, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488000860441,"cluster":null,"detail":{"at_us":4102488000833756,"channel":"C0OPS","key":"command/1.1798818019.00000000000000000000000000000001","line":"status","via":"slack"},"event_id":"5d3d877b-88c7-468f-9d6e-be5b986f9270","kind":"command.received","outcome":null,"request_id":null,"seq":8,"v":1}', '3ee3eebf964b384a225aa05794c4c988195f2bc102820eafb175f9f8f59af107', '06f5781fbd8507463b3a21d7846dc213e351d5af596d308d29197097b4811fa6');
INSERT INTO public.audit_event VALUES (1, 9, '584ab4a4-0fd8-4fa6-aaf7-c8756080b5da', 4102488001852718, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'status', NULL, 'bad', '{"action":"status","actor":"T0LOCAL/U0ALICE","at_us":4102488001852718,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/1.1798818019.00000000000000000000000000000001","line":"status","name":"alice","outputs":[{"argv":["digest","reads=43","unanswered=0","nonzero=12"],"bytes":14968,"exit":127,"node":"pve01","sha256":"4cbfd0d4b0dc450601bcc41d5f9b4c0a3b728002ca20ce1a66586f7c58d32bbe","took_us":121782},{"argv":["digest","reads=35","unanswered=0","nonzero=6"],"bytes":11877,"exit":127,"node":"pve02","sha256":"9fbeb475473b23f583234852736c314a48ac34811e23216faa2f193038b66815","took_us":107681},{"argv":["digest","reads=35","unanswered=0","nonzero=7"],"bytes":11300,"exit":127,"node":"pve03","sha256":"a37ebc2fdde0cfafd8010a1330d5d284d8b3e9b163fa024fed35c8c7389b4858","took_us":106778},{"argv":["digest","reads=35","unanswered=0","nonzero=7"],"bytes":11281,"exit":127,"node":"pve04","sha256":"5262b286cd8e7946970457c94b7a33f97503492634f55019c89453d60c0a3d8b","took_us":74024}],"said":"pve02: pveproxy-ssl.pem expires in 11 days","took_us":983970,"verb":"status","via":"slack"},"event_id":"584ab4a4-0fd8-4fa6-aaf7-c8756080b5da","kind":"command.answered","outcome":"bad","request_id":null,"seq":9,"v":1}', '06f5781fbd8507463b3a21d7846dc213e351d5af596d308d29197097b4811fa6', '5adfc18dcd654b43757ebfbb36b1d21f06d8cc5186873f21179ef05e47640019');
INSERT INTO public.audit_event VALUES (1, 10, 'a368a79f-8efd-42c9-855e-33867fe1c469', 4102488002182263, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488002182263,"cluster":null,"detail":{"at_us":4102488002172642,"channel":"C0OPS","key":"command/2.1798818020.00000000000000000000000000000002","line":"overview --cluster pve-new","via":"slack"},"event_id":"a368a79f-8efd-42c9-855e-33867fe1c469","kind":"command.received","outcome":null,"request_id":null,"seq":10,"v":1}', '5adfc18dcd654b43757ebfbb36b1d21f06d8cc5186873f21179ef05e47640019', '1959651d5332e1896b0cd694cc193c33e43cfb9e309a704f9f542f47b558d06f');
INSERT INTO public.audit_event VALUES (1, 12, 'e96e59c4-6061-40c4-bcad-de6153f33b45', 4102488003460265, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488003460265,"cluster":null,"detail":{"at_us":4102488003444884,"channel":"C0OPS","key":"command/3.1798818022.00000000000000000000000000000003","line":"snooze pve03 --duration 7d --reason \"new disks\"","via":"slack"},"event_id":"e96e59c4-6061-40c4-bcad-de6153f33b45","kind":"command.received","outcome":null,"request_id":null,"seq":12,"v":1}', '988d7df4b49efce2f36f2a3bbcdf213dc07ac0fa3cf605f2eaec4c7c1bbceea1', '79913f118ed4aa95dacef3723900c3341efa24044213ad0f852e6c185ec10290');
INSERT INTO public.audit_event VALUES (1, 11, '894e2e3b-b773-4a2f-8421-8b3325fe9ece', 4102488003241923, 'command.answered', 'T0LOCAL/U0ALICE', NULL, 'overview', NULL, 'good', '{"action":"overview","actor":"T0LOCAL/U0ALICE","at_us":4102488003241923,"cluster":null,"detail":{"channel":"C0OPS","key":"command/2.1798818020.00000000000000000000000000000002","line":"overview --cluster pve-new","name":"alice","outputs":[{"argv":["digest","reads=113","unanswered=0","nonzero=55"],"bytes":17604,"cluster":"pve-new","exit":127,"node":"new01","sha256":"19bfee5bd003994629188f5fbc178eb90833840701a3f4eb94669a8626153103","took_us":42585},{"argv":["digest","reads=113","unanswered=0","nonzero=55"],"bytes":17596,"cluster":"pve-new","exit":127,"node":"new02","sha256":"b499e34c3a3802ed004528ffa00cb3c3a8aaeb7a3967242f5c55b134c9a93e1f","took_us":51949},{"argv":["digest","reads=113","unanswered=0","nonzero=55"],"bytes":17596,"cluster":"pve-new","exit":127,"node":"new03","sha256":"f169705dd7a30ed177d5b21c5c5237ce9a1bea9dd7fc34ab6e8b1e933a28cd1b","took_us":51321}],"said":"pve-new is healthy","took_us":1042772,"verb":"overview","via":"slack"},"event_id":"894e2e3b-b773-4a2f-8421-8b3325fe9ece","kind":"command.answered","outcome":"good","request_id":null,"seq":11,"v":1}', '1959651d5332e1896b0cd694cc193c33e43cfb9e309a704f9f542f47b558d06f', '988d7df4b49efce2f36f2a3bbcdf213dc07ac0fa3cf605f2eaec4c7c1bbceea1');
INSERT INTO public.audit_event VALUES (1, 17, 'a6a51475-4ab8-40d1-b7a5-4e36d188135a', 4102488004049054, 'command.answered', 'T0LOCAL/U0ALICE', NULL, 'snooze', NULL, 'note', '{"action":"snooze","actor":"T0LOCAL/U0ALICE","at_us":4102488004049054,"cluster":null,"detail":{"channel":"C0NEW","key":"command/4.1798818022.00000000000000000000000000000004","line":"snooze all --duration 7d --reason \"rack move\"","name":"alice","outputs":[],"said":"Snoozed by alice until 2100-01-08 12:00:04 UTC: \u201crack move\u201d","took_us":106379,"verb":"set","via":"slack"},"event_id":"a6a51475-4ab8-40d1-b7a5-4e36d188135a","kind":"command.answered","outcome":"note","request_id":null,"seq":17,"v":1}', '3cd2e2561fde3052e407cd051d6af028411dab34ce5df97db2c8a98d55c368f5', '2c99c781014e250057f0c76e0162ed15ebff5905a8b0b044665c09a21b4e5c39');
INSERT INTO public.audit_event VALUES (1, 18, 'efae7752-6d00-4084-8118-5db688589137', 4102488004241410, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488004241410,"cluster":null,"detail":{"at_us":4102488004220707,"channel":"C0NEW","key":"command/5.1798818022.00000000000000000000000000000005","line":"nodes new01","via":"slack"},"event_id":"efae7752-6d00-4084-8118-5db688589137","kind":"command.received","outcome":null,"request_id":null,"seq":18,"v":1}', '2c99c781014e250057f0c76e0162ed15ebff5905a8b0b044665c09a21b4e5c39', '1ae2c1d8bfba9b152f1959f08a1b9458cc7067ef0fa93bbbbc041c1c646b3645');
INSERT INTO public.audit_event VALUES (1, 19, 'a7789a9d-0a21-4cf9-bd36-9b476dda25be', 4102488004494045, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-new', 'nodes', NULL, 'good', '{"action":"nodes","actor":"T0LOCAL/U0ALICE","at_us":4102488004494045,"cluster":"pve-new","detail":{"channel":"C0NEW","key":"command/5.1798818022.00000000000000000000000000000005","line":"nodes new01","name":"alice","outputs":[{"argv":["digest","reads=54","unanswered=0","nonzero=25"],"bytes":8467,"exit":127,"node":"new01","sha256":"0c2a468399fb2b1faafc399bd4b202ea6ab42cd7bd194113f418dd3ad7725d6e","took_us":15853},{"argv":["digest","reads=4","unanswered=0","nonzero=3"],"bytes":185,"exit":1,"node":"new02","sha256":"d3ea4851eaa40998258af478e7ab4a742cbd5610a7ad4e4af4b7c5bb7ede80ce","took_us":23766},{"argv":["digest","reads=4","unanswered=0","nonzero=3"],"bytes":185,"exit":1,"node":"new03","sha256":"82a6a13fc9b94c94c987bdfc0221d723cbabcdc531af0d51734ce20a5967c79f","took_us":25044}],"said":"new01 is not overloaded: CPU, memory and I/O are not saturated","took_us":261313,"verb":"nodes","via":"slack"},"event_id":"a7789a9d-0a21-4cf9-bd36-9b476dda25be","kind":"command.answered","outcome":"good","request_id":null,"seq":19,"v":1}', '1ae2c1d8bfba9b152f1959f08a1b9458cc7067ef0fa93bbbbc041c1c646b3645', 'b9fb9e4e39489d05b173a657374fb63790e5299c57ebf4fe8969479fb43907a1');
INSERT INTO public.audit_event VALUES (1, 23, '1b36da2a-f35c-45e8-b8e2-0a61feb0a797', 4102488005939686, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', NULL, 'answered', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488005939686,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/7.1798818023.00000000000000000000000000000007","line":"guest migrate 100 pve02","name":"alice","outputs":[{"argv":["digest","reads=61","unanswered=0","nonzero=16"],"bytes":21996,"exit":127,"node":"pve01","sha256":"e998cc50847bb6b52d292f48841e897e62296337337c27cd4356d33520443013","took_us":53741},{"argv":["digest","reads=57","unanswered=0","nonzero=13"],"bytes":16615,"exit":127,"node":"pve02","sha256":"c9a598e13a11b3fe94d7bdc8b3fc5d420ecb539818e31be54d5bf05bb98cc301","took_us":41305},{"argv":["digest","reads=50","unanswered=0","nonzero=12"],"bytes":15936,"exit":127,"node":"pve03","sha256":"7cf85c808e517c3c606e1c5a1d13c0b7747badca14d86a5e9118d963fd556b84","took_us":47836},{"argv":["digest","reads=50","unanswered=0","nonzero=12"],"bytes":15846,"exit":127,"node":"pve04","sha256":"336bc3ffe94debd1fc77f1628d555f243b84af16953d24b09d119428be3bf89d","took_us":41663}],"said":"Request auyer7xsr7 is awaiting approval: Migrate VM 100 qemu100 from pve01 to pve02. Needed: the requester","took_us":677368,"verb":"migrate","via":"slack"},"event_id":"1b36da2a-f35c-45e8-b8e2-0a61feb0a797","kind":"command.answered","outcome":"answered","request_id":null,"seq":23,"v":1}', 'b7682ecacff5f29c386791eb1dc68f3513054b3463f495c73aeb1a1a9b2efd39', 'c38ea8c3a5f0c4128100394187115a2a91c4b9a9a82e75196fb9521429511952');
INSERT INTO public.audit_event VALUES (1, 24, '865c1f90-1cd0-44c0-b51c-0a687cfb5d4d', 4102488005953712, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'auyer7xsr7', 'pending', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488005953712,"cluster":"pve-prod","detail":{"approve_by_us":4102502405872326,"channel":"C0OPS","created_us":4102488005872326,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"@requester\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"guest\",\"after\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"before\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"guest.live-migration\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"Live migration pauses these VMs briefly at the switchover: 100 qemu100\",\"fr\":\"La migration \\u00e0 chaud suspend bri\\u00e8vement ces VM lors de la bascule\\u00a0: 100 qemu100\"}},{\"blocks\":false,\"code\":\"evacuate.target-capacity\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"pve02 gets 1 guest and has 53.1 GiB of 64 GiB left (allocated: 9 GiB, 6 of 16 CPUs)\",\"fr\":\"pve02 re\\u00e7oit 1 invit\\u00e9 et garde 53,1 Gio libres sur 64 Gio (allou\\u00e9s\\u00a0: 9 Gio, 6 CPU sur 16)\"}},{\"blocks\":false,\"code\":\"policy.routine\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The policy treats this change as routine\",\"fr\":\"La politique consid\\u00e8re cette modification comme courante\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"guest migrate 100 pve02\",\"rests_on\":{\"by_ha\":false,\"cluster\":\"pve-prod\",\"config_version\":14,\"guest_lock\":\"\",\"guest_name\":\"qemu100\",\"guest_node\":\"pve01\",\"guest_status\":\"running\",\"guest_type\":\"qemu\",\"moves_along\":{},\"pending_options\":[],\"target\":\"pve02\",\"vmid\":100},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"qm\",\"migrate\",\"100\",\"pve02\",\"--online\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\\nif printf ''%s\\\\n'' \\\"$conf\\\" | sed ''/^\\\\[/,$d'' | grep ''^lock:'' >&2; then exit 1; fi\\nmembers=$(cat /etc/pve/.members)\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"quorate\\\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"pve02\\\":.*\\\"online\\\": 1'' || { echo ''not so: pve02 online'' >&2; exit 1; }\\nif cat /etc/pve/ha/manager_status 2>/dev/null | grep -q ''\\\"pve02\\\" *: *\\\"maintenance\\\"''; then echo ''not so: pve02 out of maintenance'' >&2; exit 1; fi\\nis ''HA''\\\"''\\\"''s entries for vm:100'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\\\" 0\\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\\nis ''name of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\\\" qemu100\\n\",\"marker\":\"migration finished successfully\",\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"general\":{\"en\":\"each guest is on pve01 and unlocked\",\"fr\":\"chaque invit\\u00e9 est sur pve01 sans verrou\"},\"words\":{\"en\":\"guest 100 is on pve01 and unlocked\",\"fr\":\"l''invit\\u00e9 100 est sur pve01 sans verrou\"}},{\"words\":{\"en\":\"the cluster is quorate\",\"fr\":\"le cluster a le quorum\"}},{\"general\":{\"en\":\"each target is online and not in maintenance\",\"fr\":\"chaque cible est en ligne et hors maintenance\"},\"words\":{\"en\":\"pve02 is online and not in maintenance\",\"fr\":\"pve02 est en ligne et hors maintenance\"}},{\"words\":{\"en\":\"no migrating guest joined or left HA\",\"fr\":\"aucun invit\\u00e9 \\u00e0 migrer n''a rejoint ou quitt\\u00e9 la HA\"}},{\"words\":{\"en\":\"VM 100 qemu100 is on pve01 under this name\",\"fr\":\"VM 100 qemu100 est sur pve01 sous ce nom\"}}],\"secret\":\"\",\"timeout_s\":1104,\"title\":{\"en\":\"Live-migrate 100 qemu100 to pve02\",\"fr\":\"Migrer 100 qemu100 \\u00e0 chaud vers pve02\"}}],\"undo\":{\"en\":\"Run /pve-cluster guest migrate 100 pve01\",\"fr\":\"Lancez /pve-cluster guest migrate 100 pve01\"},\"v\":1,\"verb\":\"migrate\",\"words\":{\"en\":\"Migrate VM 100 qemu100 from pve01 to pve02\",\"fr\":\"Migrer VM 100 qemu100 de pve01 vers pve02\"}}","plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","reason":"","stamp":"e5d78ab3e75cbd8af4ba6edb51da79cc79308f7ca8dff46311077a25ed1b0010","ticket":""},"event_id":"865c1f90-1cd0-44c0-b51c-0a687cfb5d4d","kind":"request.created","outcome":"pending","request_id":"auyer7xsr7","seq":24,"v":1}', 'c38ea8c3a5f0c4128100394187115a2a91c4b9a9a82e75196fb9521429511952', 'fdf0d88896765e84b3a8b6e501de9b638769a050ce599a566d58bd02f36d65af');
INSERT INTO public.audit_event VALUES (1, 25, 'c81bf30a-8343-438f-8da4-4cda65159b06', 4102488006543699, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488006543699,"cluster":null,"detail":{"at_us":4102488006516973,"channel":"C0OPS","key":"click/752096ce25de5035f0e1fb0527be921fd24149d06882eaf4fff7d8ee9b2171e6","line":"approve auyer7xsr7","via":"slack"},"event_id":"c81bf30a-8343-438f-8da4-4cda65159b06","kind":"command.received","outcome":null,"request_id":null,"seq":25,"v":1}', 'fdf0d88896765e84b3a8b6e501de9b638769a050ce599a566d58bd02f36d65af', 'fdbc0f728b9523419d2f568c902a979a2bc0ed5cdfbdaa710dc338d783bbc8e2');
INSERT INTO public.audit_event VALUES (1, 29, 'edeba606-16e3-49cf-8511-ce8efc0f909f', 4102488007316674, 'run.claimed', 'bot', 'pve-prod', 'guest', 'auyer7xsr7', 'running', '{"action":"guest","actor":"bot","at_us":4102488007316674,"cluster":"pve-prod","detail":{"plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","set":{"fence":1,"owner":"vm:29065:141dfa","why":null},"stamp":"d42f83874e20a32f73d9c5eacd7bcbdb974b6ad7fb2ed358470560ee60df60c7","why":null},"event_id":"edeba606-16e3-49cf-8511-ce8efc0f909f","kind":"run.claimed","outcome":"running","request_id":"auyer7xsr7","seq":29,"v":1}', '48aa5e7a0a77a4414f175d88fdb216933efbf668353fa2271eec5a8794b0e370', 'cc05633721a52b027831b1468eeceea36de201f107c84e199037ee58e4a26e01');
INSERT INTO public.audit_event VALUES (1, 33, 'a1413e3d-9aff-4495-ba76-0bc2e3f3c7cf', 4102488008722427, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488008722427,"cluster":null,"detail":{"at_us":4102488008707340,"channel":"C0OPS","key":"command/9.1798818027.00000000000000000000000000000009","line":"guest migrate 100 pve01","via":"slack"},"event_id":"a1413e3d-9aff-4495-ba76-0bc2e3f3c7cf","kind":"command.received","outcome":null,"request_id":null,"seq":33,"v":1}', 'c2e518a5847bb27f0a2a675439ac554370a74c1fe1680c3c4533ffedbb3ee8df', 'ecb168c01dd183a48523d42956c72889ebac9efc578f56a71560b2a3078b7832');
INSERT INTO public.audit_event VALUES (1, 13, 'fa40ee4e-96b4-4aad-9e79-fc5f8b21bc2d', 4102488003722552, 'incident.snoozed', 'T0LOCAL/U0ALICE', 'pve-prod', 'snooze', NULL, 'snoozed', '{"action":"snooze","actor":"T0LOCAL/U0ALICE","at_us":4102488003722552,"cluster":"pve-prod","detail":{"about":["off pve03"],"codes":["node.offline"],"levels":["bad"],"name":"alice","reason":"new disks","seen":"Any outage of pve03, and its effects on links, votes, HA, replication and Ceph","until_us":4103092803718755},"event_id":"fa40ee4e-96b4-4aad-9e79-fc5f8b21bc2d","kind":"incident.snoozed","outcome":"snoozed","request_id":null,"seq":13,"v":1}', '79913f118ed4aa95dacef3723900c3341efa24044213ad0f852e6c185ec10290', '6b173d96d1cd40e38172258d6c80c38a928b453e367685df5ba508ace4faaecf');
INSERT INTO public.audit_event VALUES (1, 28, 'f6d44281-e70e-4861-849c-b3c638415d6c', 4102488006779276, 'command.answered', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488006779276,"cluster":null,"detail":{"channel":"C0OPS","key":"click/752096ce25de5035f0e1fb0527be921fd24149d06882eaf4fff7d8ee9b2171e6","line":"approve auyer7xsr7","name":"alice","outputs":[],"said":"Your decision is recorded","took_us":248998,"verb":null,"via":"slack"},"event_id":"f6d44281-e70e-4861-849c-b3c638415d6c","kind":"command.answered","outcome":"answered","request_id":null,"seq":28,"v":1}', '46a3e39c9170af40940eb3ab87130a8eb751b3cdc52b0f14c435b0ed01b8244c', '48aa5e7a0a77a4414f175d88fdb216933efbf668353fa2271eec5a8794b0e370');
INSERT INTO public.audit_event VALUES (1, 31, '9c300081-7fc0-40e6-a517-9f013bf08af0', 4102488007820018, 'run.finished', 'bot', 'pve-prod', 'guest', 'auyer7xsr7', 'done', '{"action":"guest","actor":"bot","at_us":4102488007820018,"cluster":"pve-prod","detail":{"argv":["qm","migrate","100","pve02","--online"],"exit":0,"fence":1,"finished_us":4102488007820018,"node":"pve01","output":{"bytes":109,"digest":"70c6830454f4c4684e42443090cfa81534364b53d7302420c245c39f8cde05fa"},"plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","stamp":"f0045f4f86bab94115658001093c66387a746363d6a4c54ace978b180f9b04f9","started_us":4102488007397421,"step":0,"took_us":422597},"event_id":"9c300081-7fc0-40e6-a517-9f013bf08af0","kind":"run.finished","outcome":"done","request_id":"auyer7xsr7","seq":31,"v":1}', '53130c9a32861440cf8a32965e7878428704f5d627e7417c8b6cb5043a3ce589', 'e5001c7ded0911500a3e0625e2cb50b4950074082d832050c8c0a0e180d4ac5a');
INSERT INTO public.audit_event VALUES (1, 34, 'e863830d-eef9-45c9-84ac-b3be10d01768', 4102488009334789, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', NULL, 'answered', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488009334789,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/9.1798818027.00000000000000000000000000000009","line":"guest migrate 100 pve01","name":"alice","outputs":[{"argv":["digest","reads=63","unanswered=0","nonzero=17"],"bytes":17412,"exit":127,"node":"pve01","sha256":"98ef9e3b5ad8e6f17fa01c6d0aa26c465d717b26e3e8cc89ebf0fab3b23951fe","took_us":42759},{"argv":["digest","reads=55","unanswered=0","nonzero=12"],"bytes":21450,"exit":127,"node":"pve02","sha256":"6170a9cf491e9ed9d8ec5ff663d4db9a1ed5d529e4c38ccec4299c3182b04484","took_us":70816},{"argv":["digest","reads=50","unanswered=0","nonzero=12"],"bytes":15935,"exit":127,"node":"pve03","sha256":"4e1c87d9f2f87c6d26f89d71423732970d4799947a7f823dbb2ba24a152a19ac","took_us":65183},{"argv":["digest","reads=50","unanswered=0","nonzero=12"],"bytes":15845,"exit":127,"node":"pve04","sha256":"bbb4092faf40dd93b0d0749d61a743837fd80fccfeb63527a5949661d5006c59","took_us":71486}],"said":"Request snsqk2e2xm is awaiting approval: Migrate VM 100 qemu100 from pve02 to pve01. Needed: the requester","took_us":599285,"verb":"migrate","via":"slack"},"event_id":"e863830d-eef9-45c9-84ac-b3be10d01768","kind":"command.answered","outcome":"answered","request_id":null,"seq":34,"v":1}', 'ecb168c01dd183a48523d42956c72889ebac9efc578f56a71560b2a3078b7832', '67d44870e75f52721b4987026066532ad76eece814d4c2c6c1c6e99dde8b69e0');
INSERT INTO public.audit_event VALUES (1, 35, '10bd4554-cb26-4d2c-bb3c-6e12f4c53ba4', 4102488009347217, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'snsqk2e2xm', 'pending', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488009347217,"cluster":"pve-prod","detail":{"approve_by_us":4102502409267867,"channel":"C0OPS","created_us":4102488009267867,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"@requester\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"guest\",\"after\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"before\":{\"expected\":5,\"needed\":3,\"present\":5,\"quorate\":true,\"survives\":2},\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"guest.live-migration\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"Live migration pauses these VMs briefly at the switchover: 100 qemu100\",\"fr\":\"La migration \\u00e0 chaud suspend bri\\u00e8vement ces VM lors de la bascule\\u00a0: 100 qemu100\"}},{\"blocks\":false,\"code\":\"evacuate.target-capacity\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"pve01 gets 1 guest and has 55.1 GiB of 64 GiB left (allocated: 5 GiB, 4 of 16 CPUs)\",\"fr\":\"pve01 re\\u00e7oit 1 invit\\u00e9 et garde 55,1 Gio libres sur 64 Gio (allou\\u00e9s\\u00a0: 5 Gio, 4 CPU sur 16)\"}},{\"blocks\":false,\"code\":\"policy.routine\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The policy treats this change as routine\",\"fr\":\"La politique consid\\u00e8re cette modification comme courante\"}}],\"hosts\":{\"pve02\":{\"fingerprint\":\"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU\",\"login\":\"root@127.0.0.1:29413\"}},\"line\":\"guest migrate 100 pve01\",\"rests_on\":{\"by_ha\":false,\"cluster\":\"pve-prod\",\"config_version\":14,\"guest_lock\":\"\",\"guest_name\":\"qemu100\",\"guest_node\":\"pve02\",\"guest_status\":\"running\",\"guest_type\":\"qemu\",\"moves_along\":{},\"pending_options\":[],\"target\":\"pve01\",\"vmid\":100},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"qm\",\"migrate\",\"100\",\"pve01\",\"--online\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve02\\nconf=$(cat /etc/pve/nodes/pve02/qemu-server/100.conf)\\nif printf ''%s\\\\n'' \\\"$conf\\\" | sed ''/^\\\\[/,$d'' | grep ''^lock:'' >&2; then exit 1; fi\\nmembers=$(cat /etc/pve/.members)\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"quorate\\\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\\nprintf ''%s\\\\n'' \\\"$members\\\" | grep -q ''\\\"pve01\\\":.*\\\"online\\\": 1'' || { echo ''not so: pve01 online'' >&2; exit 1; }\\nif cat /etc/pve/ha/manager_status 2>/dev/null | grep -q ''\\\"pve01\\\" *: *\\\"maintenance\\\"''; then echo ''not so: pve01 out of maintenance'' >&2; exit 1; fi\\nis ''HA''\\\"''\\\"''s entries for vm:100'' \\\"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\\\" 0\\nconf=$(cat /etc/pve/nodes/pve02/qemu-server/100.conf)\\nis ''name of guest 100'' \\\"$(printf ''%s\\\\n'' \\\"$conf\\\" | sed -n ''/^\\\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\\\" qemu100\\n\",\"marker\":\"migration finished successfully\",\"on\":\"pve02\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"general\":{\"en\":\"each guest is on pve02 and unlocked\",\"fr\":\"chaque invit\\u00e9 est sur pve02 sans verrou\"},\"words\":{\"en\":\"guest 100 is on pve02 and unlocked\",\"fr\":\"l''invit\\u00e9 100 est sur pve02 sans verrou\"}},{\"words\":{\"en\":\"the cluster is quorate\",\"fr\":\"le cluster a le quorum\"}},{\"general\":{\"en\":\"each target is online and not in maintenance\",\"fr\":\"chaque cible est en ligne et hors maintenance\"},\"words\":{\"en\":\"pve01 is online and not in maintenance\",\"fr\":\"pve01 est en ligne et hors maintenance\"}},{\"words\":{\"en\":\"no migrating guest joined or left HA\",\"fr\":\"aucun invit\\u00e9 \\u00e0 migrer n''a rejoint ou quitt\\u00e9 la HA\"}},{\"words\":{\"en\":\"VM 100 qemu100 is on pve02 under this name\",\"fr\":\"VM 100 qemu100 est sur pve02 sous ce nom\"}}],\"secret\":\"\",\"timeout_s\":1104,\"title\":{\"en\":\"Live-migrate 100 qemu100 to pve01\",\"fr\":\"Migrer 100 qemu100 \\u00e0 chaud vers pve01\"}}],\"undo\":{\"en\":\"Run /pve-cluster guest migrate 100 pve02\",\"fr\":\"Lancez /pve-cluster guest migrate 100 pve02\"},\"v\":1,\"verb\":\"migrate\",\"words\":{\"en\":\"Migrate VM 100 qemu100 from pve02 to pve01\",\"fr\":\"Migrer VM 100 qemu100 de pve02 vers pve01\"}}","plan_hash":"7cbb27a60bb0dd3038da7bcf1f294a757b0db5c4639a0a77c57a921259eeb805","reason":"","stamp":"5b28960deaf619a0f23e0fbc9b32ad23cdbf40617b95b950d9c22f1efb45d8b6","ticket":""},"event_id":"10bd4554-cb26-4d2c-bb3c-6e12f4c53ba4","kind":"request.created","outcome":"pending","request_id":"snsqk2e2xm","seq":35,"v":1}', '67d44870e75f52721b4987026066532ad76eece814d4c2c6c1c6e99dde8b69e0', '6a7b13ff9e38df6d12d46e4d021b712c0248572f1ba7d1ed70db7c24fc9509a3');
INSERT INTO public.audit_event VALUES (1, 14, '0fcd3b0a-a012-4260-98e9-abecbee52828', 4102488003756207, 'command.answered', 'T0LOCAL/U0ALICE', NULL, 'snooze', NULL, 'note', '{"action":"snooze","actor":"T0LOCAL/U0ALICE","at_us":4102488003756207,"cluster":null,"detail":{"channel":"C0OPS","key":"command/3.1798818022.00000000000000000000000000000003","line":"snooze pve03 --duration 7d --reason \"new disks\"","name":"alice","outputs":[{"argv":["digest","reads=51","unanswered=0","nonzero=18"],"bytes":17253,"exit":127,"node":"pve01","sha256":"67105f49ecdfb1d6c5430442805db992a1c57d47deee41fd2b15d862a8e5dcbc","took_us":27239},{"argv":["digest","reads=40","unanswered=0","nonzero=10"],"bytes":12554,"exit":127,"node":"pve02","sha256":"c9ef645bf1e298dffbb59984720d30ca90fe97502b634b6e74516504b8f96db7","took_us":63148},{"argv":["digest","reads=40","unanswered=0","nonzero=11"],"bytes":11977,"exit":127,"node":"pve03","sha256":"4128455b2aa45330b43702ce62ee6e90da52b03e57c9ddee9d00d43bf0e041c1","took_us":40869},{"argv":["digest","reads=40","unanswered=0","nonzero=11"],"bytes":11958,"exit":127,"node":"pve04","sha256":"a9f6d6e38e12933d115e8ad31996b9eb9bd25237ed2255f6f4a1016641c0819a","took_us":65358}],"said":"Snoozed by alice until 2100-01-08 12:00:03 UTC: \u201cnew disks\u201d","took_us":299635,"verb":"set","via":"slack"},"event_id":"0fcd3b0a-a012-4260-98e9-abecbee52828","kind":"command.answered","outcome":"note","request_id":null,"seq":14,"v":1}', '6b173d96d1cd40e38172258d6c80c38a928b453e367685df5ba508ace4faaecf', '30d10f148deabd9265298204ec0b4ae9bbdbecb2fe465b5b1f3cde087544f1d3');
INSERT INTO public.audit_event VALUES (1, 21, 'ffd9badb-dea0-4057-8595-d2aac53fae28', 4102488005047609, 'command.refused', 'T0LOCAL/U0ALICE', 'pve-new', 'nodes', NULL, 'refused', '{"action":"nodes","actor":"T0LOCAL/U0ALICE","at_us":4102488005047609,"cluster":"pve-new","detail":{"channel":"C0OPS","key":"command/6.1798818023.00000000000000000000000000000006","line":"nodes new99 --cluster pve-new","name":"alice","outputs":[{"argv":["digest","reads=21","unanswered=0","nonzero=12"],"bytes":1721,"exit":2,"node":"new01","sha256":"edff632bf4d7fd7b0412b5b7c75c49003aca9a992cd11a1e0197df02406de666","took_us":28555},{"argv":["digest","reads=21","unanswered=0","nonzero=12"],"bytes":1721,"exit":2,"node":"new02","sha256":"5533c2b19a06946e8b5a6dd81247354bf2bf5965e0eded4f77fa0deb20e2179c","took_us":19843},{"argv":["digest","reads=21","unanswered=0","nonzero=12"],"bytes":1721,"exit":2,"node":"new03","sha256":"78a95f2f74a8cd7765306888d99e734ec6ba826134e99b5bf886c7b64233b7e5","took_us":25355}],"said":"This cluster has no node \u201cnew99\u201d. Nodes: new01, new02, new03","took_us":355150,"verb":"nodes","via":"slack"},"event_id":"ffd9badb-dea0-4057-8595-d2aac53fae28","kind":"command.refused","outcome":"refused","request_id":null,"seq":21,"v":1}', 'df47e88847c596384f9477c0ab391c229a7953044944ddd7166b5fc183957f75', '07f8acade7e8578c8a9a58b72bac2e78264dc66819570a8c3ba2056d212e9104');
INSERT INTO public.audit_event VALUES (1, 22, '7478bd75-07e9-4f41-9fb4-904de000a276', 4102488005250358, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488005250358,"cluster":null,"detail":{"at_us":4102488005241516,"channel":"C0OPS","key":"command/7.1798818023.00000000000000000000000000000007","line":"guest migrate 100 pve02","via":"slack"},"event_id":"7478bd75-07e9-4f41-9fb4-904de000a276","kind":"command.received","outcome":null,"request_id":null,"seq":22,"v":1}', '07f8acade7e8578c8a9a58b72bac2e78264dc66819570a8c3ba2056d212e9104', 'b7682ecacff5f29c386791eb1dc68f3513054b3463f495c73aeb1a1a9b2efd39');
INSERT INTO public.audit_event VALUES (1, 30, '305a9d97-b1a4-43b5-8dab-815aa1189d4a', 4102488007397421, 'run.started', 'bot', 'pve-prod', 'guest', 'auyer7xsr7', 'started', '{"action":"guest","actor":"bot","at_us":4102488007397421,"cluster":"pve-prod","detail":{"argv":["qm","migrate","100","pve02","--online"],"boot_id":"f2ff1404-a70a-45ce-ad6e-ae493a6d6248","fence":1,"guard_sha256":"6128b819d2c1bedc5f72ebd37cd5b068dc9fca2aa17f87db4d73b37c4873b5a2","node":"pve01","plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","stamp":"790541336df2a51710dc8d6a42daf03ee0c1ba6875b7392e99ba25ae4482fb75","started_us":4102488007397421,"step":0},"event_id":"305a9d97-b1a4-43b5-8dab-815aa1189d4a","kind":"run.started","outcome":"started","request_id":"auyer7xsr7","seq":30,"v":1}', 'cc05633721a52b027831b1468eeceea36de201f107c84e199037ee58e4a26e01', '53130c9a32861440cf8a32965e7878428704f5d627e7417c8b6cb5043a3ce589');
INSERT INTO public.audit_event VALUES (1, 15, '95c793a0-c9e8-4942-b58a-d58c0e15f477', 4102488003949941, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488003949941,"cluster":null,"detail":{"at_us":4102488003938274,"channel":"C0NEW","key":"command/4.1798818022.00000000000000000000000000000004","line":"snooze all --duration 7d --reason \"rack move\"","via":"slack"},"event_id":"95c793a0-c9e8-4942-b58a-d58c0e15f477","kind":"command.received","outcome":null,"request_id":null,"seq":15,"v":1}', '30d10f148deabd9265298204ec0b4ae9bbdbecb2fe465b5b1f3cde087544f1d3', 'd09e492838d996323b0e5a80737ba603ddaceb580fff2a5ead17f9bcd91e35eb');
INSERT INTO public.audit_event VALUES (1, 26, '469c7ad2-e5c9-459c-b510-c04637151142', 4102488006634271, 'vote.recorded', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'auyer7xsr7', 'approve', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488006634271,"cluster":"pve-prod","detail":{"at_us":4102488006634271,"groups":["operators"],"name":"alice","number":0,"person":"T0LOCAL/U0ALICE","plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","stamp":"f97a79051ea81ad46ca9eb9b147f502415566f114ffd54dc512af8bf58affc17","statement":"","typed":"","via":"button"},"event_id":"469c7ad2-e5c9-459c-b510-c04637151142","kind":"vote.recorded","outcome":"approve","request_id":"auyer7xsr7","seq":26,"v":1}', 'fdbc0f728b9523419d2f568c902a979a2bc0ed5cdfbdaa710dc338d783bbc8e2', '61208b2117143c4721733096efc8f09cfde036213e6783e7297a5a2814810b1c');
INSERT INTO public.audit_event VALUES (1, 27, 'c2b7dac2-daf5-4a4c-a874-a4c0ffcbd87e', 4102488006634271, 'request.approved', 'T0LOCAL/U0ALICE', 'pve-prod', 'guest', 'auyer7xsr7', 'approved', '{"action":"guest","actor":"T0LOCAL/U0ALICE","at_us":4102488006634271,"cluster":"pve-prod","detail":{"plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","set":{"approved_us":4102488006634271,"execute_by_us":4102488906634271,"not_before_us":4102488006634271,"why":null},"stamp":"004271fd8f6fc680a35174766b36ebe9b46088b780ffc78419162a81d78f7c2f","why":null},"event_id":"c2b7dac2-daf5-4a4c-a874-a4c0ffcbd87e","kind":"request.approved","outcome":"approved","request_id":"auyer7xsr7","seq":27,"v":1}', '61208b2117143c4721733096efc8f09cfde036213e6783e7297a5a2814810b1c', '46a3e39c9170af40940eb3ab87130a8eb751b3cdc52b0f14c435b0ed01b8244c');
INSERT INTO public.audit_event VALUES (1, 16, 'e7628bd3-03ed-477d-a787-4b2fa7937a74', 4102488004027423, 'incident.snoozed', 'T0LOCAL/U0ALICE', 'pve-new', 'snooze', NULL, 'snoozed', '{"action":"snooze","actor":"T0LOCAL/U0ALICE","at_us":4102488004027423,"cluster":"pve-new","detail":{"about":["all"],"codes":["all"],"levels":["bad"],"name":"alice","reason":"rack move","seen":"Current and new problems anywhere in pve-new","until_us":4103092804024715},"event_id":"e7628bd3-03ed-477d-a787-4b2fa7937a74","kind":"incident.snoozed","outcome":"snoozed","request_id":null,"seq":16,"v":1}', 'd09e492838d996323b0e5a80737ba603ddaceb580fff2a5ead17f9bcd91e35eb', '3cd2e2561fde3052e407cd051d6af028411dab34ce5df97db2c8a98d55c368f5');
INSERT INTO public.audit_event VALUES (1, 20, 'e99958a3-1323-4324-931b-592f11c9c89d', 4102488004708137, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488004708137,"cluster":null,"detail":{"at_us":4102488004686272,"channel":"C0OPS","key":"command/6.1798818023.00000000000000000000000000000006","line":"nodes new99 --cluster pve-new","via":"slack"},"event_id":"e99958a3-1323-4324-931b-592f11c9c89d","kind":"command.received","outcome":null,"request_id":null,"seq":20,"v":1}', 'b9fb9e4e39489d05b173a657374fb63790e5299c57ebf4fe8969479fb43907a1', 'df47e88847c596384f9477c0ab391c229a7953044944ddd7166b5fc183957f75');
INSERT INTO public.audit_event VALUES (1, 32, '41d61f50-481f-4c00-981e-cb9f1274bd6d', 4102488008274003, 'run.succeeded', 'bot', 'pve-prod', 'guest', 'auyer7xsr7', 'succeeded', '{"action":"guest","actor":"bot","at_us":4102488008274003,"cluster":"pve-prod","detail":{"plan_hash":"a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504","set":{"why":"VM 100 qemu100 has migrated to pve02"},"stamp":"08d62236255d6fc7d80016c848cb4546d7a4d7f2d8cf0872fd20d524aa4fb955","why":"VM 100 qemu100 has migrated to pve02"},"event_id":"41d61f50-481f-4c00-981e-cb9f1274bd6d","kind":"run.succeeded","outcome":"succeeded","request_id":"auyer7xsr7","seq":32,"v":1}', 'e5001c7ded0911500a3e0625e2cb50b4950074082d832050c8c0a0e180d4ac5a', 'c2e518a5847bb27f0a2a675439ac554370a74c1fe1680c3c4533ffedbb3ee8df');
INSERT INTO public.audit_event VALUES (1, 36, '014124be-a54b-42b9-9f4f-c93ab260b3e8', 4102488010030075, 'bot.stopped', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488010030075,"cluster":null,"detail":{},"event_id":"014124be-a54b-42b9-9f4f-c93ab260b3e8","kind":"bot.stopped","outcome":null,"request_id":null,"seq":36,"v":1}', '6a7b13ff9e38df6d12d46e4d021b712c0248572f1ba7d1ed70db7c24fc9509a3', '72d56734825396434ba8b0796de50ad4df757592a79ab45cc92c37962f904250');
INSERT INTO public.audit_event VALUES (1, 37, '7bcd615e-41d5-4d52-a2e5-f35021229020', 4102488010039854, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488010039854,"cluster":null,"detail":{"problem":null,"what":"verify"},"event_id":"7bcd615e-41d5-4d52-a2e5-f35021229020","kind":"audit.read","outcome":"answered","request_id":null,"seq":37,"v":1}', '72d56734825396434ba8b0796de50ad4df757592a79ab45cc92c37962f904250', '6b4c9bdcc14c0e0a895b39ae556f2819ab7e33259be14a240b9aa3faa8db4301');
INSERT INTO public.audit_event VALUES (1, 38, 'b141a2c7-91cd-4989-87ca-3c85c92eb097', 4102488010067107, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488010067107,"cluster":null,"detail":{"what":"list"},"event_id":"b141a2c7-91cd-4989-87ca-3c85c92eb097","kind":"audit.read","outcome":"answered","request_id":null,"seq":38,"v":1}', '6b4c9bdcc14c0e0a895b39ae556f2819ab7e33259be14a240b9aa3faa8db4301', 'f50ddd4c95c62e0e0b3154c46faae3979d55fd656c7705231fdeea5df12188ae');
INSERT INTO public.audit_head VALUES (1, 38, 'f50ddd4c95c62e0e0b3154c46faae3979d55fd656c7705231fdeea5df12188ae', 4102488010067107);
INSERT INTO public.card VALUES ('auyer7xsr7', 'C0OPS', 'C0OPS', '1798818024.000009', 6, 4102488008530800, NULL, 0);
INSERT INTO public.card VALUES ('snsqk2e2xm', 'C0OPS', 'C0OPS', '1798818028.000013', 1, 4102488009562143, 4102488069562129, 0);
INSERT INTO public.inbox VALUES (1, 'command/1.1798818019.00000000000000000000000000000001', '{"key": "command/1.1798818019.00000000000000000000000000000001", "line": "status", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488000833756, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000001", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
dad8cb2b76482f28327822070eb35dfea97060534a9a215a2bdae3302b4667d5', 4102488000833756, 4102488000860441, 4102488001846354, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (5, 'command/5.1798818022.00000000000000000000000000000005', '{"key": "command/5.1798818022.00000000000000000000000000000005", "line": "nodes new01", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488004220707, "channel": "C0NEW", "reply_url": "http://127.0.0.1:34357/response/R0000000005", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
b9eabf0dab88b0bd19f05e8b70fa57090678d82ee8989838ce22b32c20e7e9a1', 4102488004220707, 4102488004241410, 4102488004492055, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (2, 'command/2.1798818020.00000000000000000000000000000002', '{"key": "command/2.1798818020.00000000000000000000000000000002", "line": "overview --cluster pve-new", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488002172642, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000002", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
16ab2a08aa4e470f0756d3922306eee3509b3d7692aaa7e49bdd35fb5756d49c', 4102488002172642, 4102488002786848, 4102488003236072, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (3, 'command/3.1798818022.00000000000000000000000000000003', '{"key": "command/3.1798818022.00000000000000000000000000000003", "line": "snooze pve03 --duration 7d --reason \"new disks\"", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488003444884, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000003", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
bfa7e4b2758c4f6b770c261ab8deed0f0c47e7003985b556adaa47eef599d39f', 4102488003444884, 4102488003460265, 4102488003754381, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (4, 'command/4.1798818022.00000000000000000000000000000004', '{"key": "command/4.1798818022.00000000000000000000000000000004", "line": "snooze all --duration 7d --reason \"rack move\"", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488003938274, "channel": "C0NEW", "reply_url": "http://127.0.0.1:34357/response/R0000000004", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
1395daac9e845ae86a74cf98b08c8f42c65fb30807fe774044d4a5e35778ac4a', 4102488003938274, 4102488003949941, 4102488004047722, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (6, 'command/6.1798818023.00000000000000000000000000000006', '{"key": "command/6.1798818023.00000000000000000000000000000006", "line": "nodes new99 --cluster pve-new", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488004686272, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000006", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
f71ee0bbdb8dbc0a34eb587ea2c207973704c9bc05e844bece880b0f1c6909a3', 4102488004686272, 4102488004708137, 4102488005046227, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (8, 'click/752096ce25de5035f0e1fb0527be921fd24149d06882eaf4fff7d8ee9b2171e6', '{"key": "click/752096ce25de5035f0e1fb0527be921fd24149d06882eaf4fff7d8ee9b2171e6", "line": "approve auyer7xsr7", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488006516973, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000008", "id": 0, "act": {"deed": "approve", "request_id": "auyer7xsr7", "via": "button", "plan_hash": "a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504", "typed": "", "statement": "", "reason": ""}, "replaces": false, "shares": "", "thread": ""}
be656dded43cc9a99570de632e57f53de80b777d81ec4d6ea6aa8954c539d695', 4102488006516973, 4102488006543699, 4102488006769930, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (7, 'command/7.1798818023.00000000000000000000000000000007', '{"key": "command/7.1798818023.00000000000000000000000000000007", "line": "guest migrate 100 pve02", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488005241516, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000007", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
f22b6ec72c85b2bb646203a09fdcde95fe852c2d04585edff1663ee8b59e426d', 4102488005241516, 4102488005250358, 4102488005937448, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.inbox VALUES (9, 'command/9.1798818027.00000000000000000000000000000009', '{"key": "command/9.1798818027.00000000000000000000000000000009", "line": "guest migrate 100 pve01", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488008707340, "channel": "C0OPS", "reply_url": "http://127.0.0.1:34357/response/R0000000009", "id": 0, "act": null, "replaces": false, "shares": "", "thread": ""}
d77df6627379b11d0c02bed90adce32e06370bb1d083a4ccd5ccf7d68bcd0ed4', 4102488008707340, 4102488008964738, 4102488009330843, '31947df712df4aa6aefd3dfd4dae779c');
INSERT INTO public.open_measures VALUES ('pve-new', 2, 10, '{"measures": {"forced": [], "missed": [], "newer_disks": [], "recovered": [], "disabled_jobs": [], "fences": [], "faults": [], "power_offs": [], "last_recovery_us": 0, "unread": null, "damage": null, "overwritten": [], "back_from_power_off": []}, "last_request": "", "applied_steps": 0, "power_requests": {}, "outage_request": "", "baseline": {"guests": {}, "absent_since_s": {}, "undecided": [], "cleared_jobs": []}, "hosts": ["SHA256:hPBDL1aNVh1dkT326MrCAK6OQ8BQGjH/pwGgc583s8U", "SHA256:knvBLZKsBGSuOXQhIt54gw9qadDrpIAhf39uQ2XNkZs", "SHA256:n8QVo9gNE3R4CYMISImFigW/or7UVsZKgVE9pQenFyM"]}');
INSERT INTO public.open_measures VALUES ('pve-prod', 4, 31, '{"measures": {"forced": [], "missed": [], "newer_disks": [], "recovered": [], "disabled_jobs": [], "fences": [], "faults": [], "power_offs": [], "last_recovery_us": 0, "unread": null, "damage": null, "overwritten": [], "back_from_power_off": []}, "last_request": "", "applied_steps": 0, "power_requests": {}, "outage_request": "", "baseline": {"guests": {"pve02": [100, 200, 201, 202], "pve01": [101, 102], "pve03": [300, 301, 302]}, "absent_since_s": {}, "undecided": [], "cleared_jobs": []}, "hosts": ["SHA256:D2zNfh6aTZnO2R0d7jXaEOZzF5QjTDTxNqIAp7MDPSc", "SHA256:MWB+0O2LSJPBY4/ekQUgaXQeUi7svQMXWbQTYwFEC8o", "SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA", "SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU"]}');
INSERT INTO public.outbox VALUES (2, 'message', 'C0OPS', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38394500 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38394500 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000717004, 0, 4102488001887766, 4102488002043426, NULL);
INSERT INTO public.outbox VALUES (1, 'message', 'C0NEW', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38394500 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38394500 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000716893, 0, 4102488001887766, 4102488002035746, NULL);
INSERT INTO public.outbox VALUES (6, 'response', 'http://127.0.0.1:34357/response/R0000000004 C0NEW/U0ALICE', '{"text": "\ud83d\udcac Snoozed by alice until 2100-01-08 12:00:04 UTC: \u201crack move\u201d\n\ud83d\udcac Current and new problems anywhere in pve-new\n\u2192 A loss of quorum or a new risk to data still alerts, and so does whatever is left at the end\nEnd now\n/pve-cluster snooze all --duration 7d --reason \"rack move\"", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Snoozed by alice until ", "style": {"bold": true}}, {"type": "date", "timestamp": 4103092804, "format": "{date_num} {time_secs}", "fallback": "2100-01-08 12:00:04 UTC", "style": {"bold": true}}, {"type": "text", "text": ": \u201crack move\u201d", "style": {"bold": true}}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Current and new problems anywhere in pve-new"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 A loss of quorum or a new risk to data still alerts, and so does whatever is left at the end"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "turn/0", "text": {"type": "plain_text", "text": "End now", "emoji": false}, "value": "snooze end all --cluster pve-new"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "/pve-cluster snooze all --duration 7d --reason \"rack move\"", "emoji": false}]}]}', 4102488003938274, 0, 4102488004062484, 4102488004109627, NULL);
INSERT INTO public.outbox VALUES (4, 'response', 'http://127.0.0.1:34357/response/R0000000002 C0OPS/U0ALICE', '{"text": "\u2705 OK \u00b7 pve-new is healthy\n\ud83d\udcac pve-new \u00b7 Not in a cluster: all responding nodes are standalone\n\ud83d\udcac 3 nodes have updates\n3/3 nodes online \u00b7 0/0 guests running\n\u25b1\u25b1\u25b1\u25b1\u25b1 2% CPU\n\u25b1\u25b1\u25b1\u25b1\u25b1 9% memory, 174 GiB free\n\u25b0\u25b1\u25b1\u25b1\u25b1 12% storage local (new01)\nChecked: 0 s ago \u00b7 updates and tasks: 0 s ago\nUpdates, wizard\nNode               Guests  In use\nnew01 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\nnew02 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\nnew03 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\nShare in channel\n/pve-cluster overview --cluster pve-new", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 pve-new is healthy", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac pve-new \u00b7 Not in a cluster: all responding nodes are standalone", "style": {"bold": true}}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac 3 nodes have updates"}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "3/3 nodes online \u00b7 0/0 guests running\n\u25b1\u25b1\u25b1\u25b1\u25b1 2% CPU\n\u25b1\u25b1\u25b1\u25b1\u25b1 9% memory, 174 GiB free\n\u25b0\u25b1\u25b1\u25b1\u25b1 12% storage local (new01)"}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "Checked: 0 s ago \u00b7 updates and tasks: 0 s ago"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Updates", "emoji": false}, "value": "updates --cluster pve-new"}, {"type": "button", "action_id": "ask/1", "text": {"type": "plain_text", "text": "wizard", "emoji": false}, "value": "wizard --cluster pve-new"}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "Guests"}, {"type": "raw_text", "text": "In use"}], [{"type": "raw_text", "text": "new01 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}], [{"type": "raw_text", "text": "new02 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}], [{"type": "raw_text", "text": "new03 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}]], "column_settings": [{"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "share", "text": {"type": "plain_text", "text": "Share in channel", "emoji": false}, "value": "b0a3edad365f1f1a8869f73727a263f6 overview --cluster pve-new"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "/pve-cluster overview --cluster pve-new", "emoji": false}]}], "share": {"id": "b0a3edad365f1f1a8869f73727a263f6", "user": "U0ALICE", "channel": "C0OPS", "line": "overview --cluster pve-new", "action": "overview", "verb": "overview", "cluster": null, "moment": "2100-01-01 12:00:02 UTC", "messages": [{"text": "\u2705 OK \u00b7 pve-new is healthy\n\ud83d\udcac pve-new \u00b7 Not in a cluster: all responding nodes are standalone\n\ud83d\udcac 3 nodes have updates\n3/3 nodes online \u00b7 0/0 guests running\n\u25b1\u25b1\u25b1\u25b1\u25b1 2% CPU\n\u25b1\u25b1\u25b1\u25b1\u25b1 9% memory, 174 GiB free\n\u25b0\u25b1\u25b1\u25b1\u25b1 12% storage local (new01)\nChecked: 0 s ago \u00b7 updates and tasks: 0 s ago\nUpdates, wizard\nNode               Guests  In use\nnew01 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\nnew02 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\nnew03 \u00b7 8 updates  0/0     CPU\u00a02% RAM\u00a09% Storage\u00a012%\n/pve-cluster overview --cluster pve-new", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 pve-new is healthy", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac pve-new \u00b7 Not in a cluster: all responding nodes are standalone", "style": {"bold": true}}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac 3 nodes have updates"}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "3/3 nodes online \u00b7 0/0 guests running\n\u25b1\u25b1\u25b1\u25b1\u25b1 2% CPU\n\u25b1\u25b1\u25b1\u25b1\u25b1 9% memory, 174 GiB free\n\u25b0\u25b1\u25b1\u25b1\u25b1 12% storage local (new01)"}, {"type": "text", "text": "\n"}]}, {"type": "rich_text_section", "elements": [{"type": "text", "text": "Checked: 0 s ago \u00b7 updates and tasks: 0 s ago"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Updates", "emoji": false}, "value": "updates --cluster pve-new"}, {"type": "button", "action_id": "ask/1", "text": {"type": "plain_text", "text": "wizard", "emoji": false}, "value": "wizard --cluster pve-new"}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "Guests"}, {"type": "raw_text", "text": "In use"}], [{"type": "raw_text", "text": "new01 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}], [{"type": "raw_text", "text": "new02 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}], [{"type": "raw_text", "text": "new03 \u00b7 8 updates"}, {"type": "raw_text", "text": "0/0"}, {"type": "raw_text", "text": "CPU\u00a02% RAM\u00a09% Storage\u00a012%"}]], "column_settings": [{"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "/pve-cluster overview --cluster pve-new", "emoji": false}]}]}]}}', 4102488002172642, 0, 4102488003252733, 4102488003337452, NULL);
INSERT INTO public.outbox VALUES (7, 'response', 'http://127.0.0.1:34357/response/R0000000005 C0NEW/U0ALICE', '{"text": "\u2705 OK \u00b7 new01 is not overloaded: CPU, memory and I/O are not saturated\nCPU: 2% of 16 CPUs, pressure 1%\nMemory: 19% of 64 GiB, pressure 0%\nSwap: 0% of 8 GiB\nI/O delay: 0%, pressure 0%\nUptime: 1 d 15 h\nPVE: 9.1.4\ncorosync: 3.1.9\nClock offset: -0.000 s \u00b1 4 ms\nNode   CPU  Memory           Guests\nnew01  2%   9%, 58 GiB free  0/0\nRun: status\nRun: links status\nRun: certs status\nShare in channel\npve-new \u00b7 /pve-cluster nodes new01", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 new01 is not overloaded: CPU, memory and I/O are not saturated", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "CPU: ", "style": {"bold": true}}, {"type": "text", "text": "2% of 16 CPUs, pressure 1%"}, {"type": "text", "text": "\nMemory: ", "style": {"bold": true}}, {"type": "text", "text": "19% of 64 GiB, pressure 0%"}, {"type": "text", "text": "\nSwap: ", "style": {"bold": true}}, {"type": "text", "text": "0% of 8 GiB"}, {"type": "text", "text": "\nI/O delay: ", "style": {"bold": true}}, {"type": "text", "text": "0%, pressure 0%"}, {"type": "text", "text": "\nUptime: ", "style": {"bold": true}}, {"type": "text", "text": "1 d 15 h"}, {"type": "text", "text": "\nPVE: ", "style": {"bold": true}}, {"type": "text", "text": "9.1.4"}, {"type": "text", "text": "\ncorosync: ", "style": {"bold": true}}, {"type": "text", "text": "3.1.9"}, {"type": "text", "text": "\nClock offset: ", "style": {"bold": true}}, {"type": "text", "text": "-0.000 s \u00b1 4 ms"}]}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "CPU"}, {"type": "raw_text", "text": "Memory"}, {"type": "raw_text", "text": "Guests"}], [{"type": "raw_text", "text": "new01"}, {"type": "raw_text", "text": "2%"}, {"type": "raw_text", "text": "9%, 58 GiB free"}, {"type": "raw_text", "text": "0/0"}]], "column_settings": [{"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: status", "emoji": false}, "value": "status --cluster pve-new"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: links status", "emoji": false}, "value": "links status --cluster pve-new"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: certs status", "emoji": false}, "value": "certs status --cluster pve-new"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "share", "text": {"type": "plain_text", "text": "Share in channel", "emoji": false}, "value": "03194d2de22aea2dc0a415f7635de40e nodes new01"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-new \u00b7 /pve-cluster nodes new01", "emoji": false}]}], "share": {"id": "03194d2de22aea2dc0a415f7635de40e", "user": "U0ALICE", "channel": "C0NEW", "line": "nodes new01", "action": "nodes", "verb": "nodes", "cluster": "pve-new", "moment": "2100-01-01 12:00:04 UTC", "messages": [{"text": "\u2705 OK \u00b7 new01 is not overloaded: CPU, memory and I/O are not saturated\nCPU: 2% of 16 CPUs, pressure 1%\nMemory: 19% of 64 GiB, pressure 0%\nSwap: 0% of 8 GiB\nI/O delay: 0%, pressure 0%\nUptime: 1 d 15 h\nPVE: 9.1.4\ncorosync: 3.1.9\nClock offset: -0.000 s \u00b1 4 ms\nNode   CPU  Memory           Guests\nnew01  2%   9%, 58 GiB free  0/0\nRun: status\nRun: links status\nRun: certs status\npve-new \u00b7 /pve-cluster nodes new01", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 new01 is not overloaded: CPU, memory and I/O are not saturated", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "CPU: ", "style": {"bold": true}}, {"type": "text", "text": "2% of 16 CPUs, pressure 1%"}, {"type": "text", "text": "\nMemory: ", "style": {"bold": true}}, {"type": "text", "text": "19% of 64 GiB, pressure 0%"}, {"type": "text", "text": "\nSwap: ", "style": {"bold": true}}, {"type": "text", "text": "0% of 8 GiB"}, {"type": "text", "text": "\nI/O delay: ", "style": {"bold": true}}, {"type": "text", "text": "0%, pressure 0%"}, {"type": "text", "text": "\nUptime: ", "style": {"bold": true}}, {"type": "text", "text": "1 d 15 h"}, {"type": "text", "text": "\nPVE: ", "style": {"bold": true}}, {"type": "text", "text": "9.1.4"}, {"type": "text", "text": "\ncorosync: ", "style": {"bold": true}}, {"type": "text", "text": "3.1.9"}, {"type": "text", "text": "\nClock offset: ", "style": {"bold": true}}, {"type": "text", "text": "-0.000 s \u00b1 4 ms"}]}]}, {"type": "table", "rows": [[{"type": "raw_text", "text": "Node"}, {"type": "raw_text", "text": "CPU"}, {"type": "raw_text", "text": "Memory"}, {"type": "raw_text", "text": "Guests"}], [{"type": "raw_text", "text": "new01"}, {"type": "raw_text", "text": "2%"}, {"type": "raw_text", "text": "9%, 58 GiB free"}, {"type": "raw_text", "text": "0/0"}]], "column_settings": [{"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}, {"is_wrapped": true}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: status", "emoji": false}, "value": "status --cluster pve-new"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: links status", "emoji": false}, "value": "links status --cluster pve-new"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: certs status", "emoji": false}, "value": "certs status --cluster pve-new"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-new \u00b7 /pve-cluster nodes new01", "emoji": false}]}]}]}}', 4102488004220707, 0, 4102488004504296, 4102488004575481, NULL);
INSERT INTO public.outbox VALUES (3, 'response', 'http://127.0.0.1:34357/response/R0000000001 C0OPS/U0ALICE', '{"text": "\u23f3 Problem \u00b7 pve02: pveproxy-ssl.pem expires in 11 days\n\u2192 Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02\npve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures\n\ud83d\udfe2 online: pve01, pve02, pve03, pve04, QDevice\nRun: diagnose\nFull report\nShare in channel\npve-prod \u00b7 /pve-cluster status", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u23f3 Problem \u00b7 pve02: pveproxy-ssl.pem expires in 11 days", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "pve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures\n\ud83d\udfe2 online: pve01, pve02, pve03, pve04, QDevice"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: diagnose", "emoji": false}, "value": "diagnose --cluster pve-prod"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "turn/0", "text": {"type": "plain_text", "text": "Full report", "emoji": false}, "value": "status --all --cluster pve-prod"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "share", "text": {"type": "plain_text", "text": "Share in channel", "emoji": false}, "value": "d80b7c8ddcb10fd7d6161d5c255ea344 status"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster status", "emoji": false}]}], "share": {"id": "d80b7c8ddcb10fd7d6161d5c255ea344", "user": "U0ALICE", "channel": "C0OPS", "line": "status", "action": "status", "verb": "status", "cluster": "pve-prod", "moment": "2100-01-01 12:00:00 UTC", "messages": [{"text": "\u23f3 Problem \u00b7 pve02: pveproxy-ssl.pem expires in 11 days\n\u2192 Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02\npve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures\n\ud83d\udfe2 online: pve01, pve02, pve03, pve04, QDevice\nRun: diagnose\nFull report\npve-prod \u00b7 /pve-cluster status", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u23f3 Problem \u00b7 pve02: pveproxy-ssl.pem expires in 11 days", "emoji": false}}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "pve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures\n\ud83d\udfe2 online: pve01, pve02, pve03, pve04, QDevice"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": {"type": "plain_text", "text": "Run: diagnose", "emoji": false}, "value": "diagnose --cluster pve-prod"}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "turn/0", "text": {"type": "plain_text", "text": "Full report", "emoji": false}, "value": "status --all --cluster pve-prod"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster status", "emoji": false}]}]}]}}', 4102488000833756, 0, 4102488001887766, 4102488002052905, NULL);
INSERT INTO public.outbox VALUES (5, 'response', 'http://127.0.0.1:34357/response/R0000000003 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Snoozed by alice until 2100-01-08 12:00:03 UTC: \u201cnew disks\u201d\n\ud83d\udcac Any outage of pve03, and its effects on links, votes, HA, replication and Ceph\n\u2192 A loss of quorum or a new risk to data still alerts, and so does whatever is left at the end\nEnd now\n/pve-cluster snooze pve03 --duration 7d --reason \"new disks\"", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Snoozed by alice until ", "style": {"bold": true}}, {"type": "date", "timestamp": 4103092803, "format": "{date_num} {time_secs}", "fallback": "2100-01-08 12:00:03 UTC", "style": {"bold": true}}, {"type": "text", "text": ": \u201cnew disks\u201d", "style": {"bold": true}}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\ud83d\udcac Any outage of pve03, and its effects on links, votes, HA, replication and Ceph"}]}]}, {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2192 A loss of quorum or a new risk to data still alerts, and so does whatever is left at the end"}]}]}, {"type": "actions", "elements": [{"type": "button", "action_id": "turn/0", "text": {"type": "plain_text", "text": "End now", "emoji": false}, "value": "snooze end node.offline pve03 --cluster pve-prod"}]}, {"type": "context", "elements": [{"type": "plain_text", "text": "/pve-cluster snooze pve03 --duration 7d --reason \"new disks\"", "emoji": false}]}]}', 4102488003444884, 0, 4102488003768815, 4102488003828524, NULL);
INSERT INTO public.outbox VALUES (8, 'response', 'http://127.0.0.1:34357/response/R0000000006 C0OPS/U0ALICE', '{"text": "\u26d4 Problem \u00b7 This cluster has no node \u201cnew99\u201d. Nodes: new01, new02, new03\npve-new \u00b7 /pve-cluster nodes new99 --cluster pve-new", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u26d4 Problem \u00b7 This cluster has no node \u201cnew99\u201d. Nodes: new01, new02, new03", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-new \u00b7 /pve-cluster nodes new99 --cluster pve-new", "emoji": false}]}]}', 4102488004686272, 0, 4102488005056566, 4102488005108356, NULL);
INSERT INTO public.outbox VALUES (9, 'message', 'C0OPS#auyer7xsr7/U0ALICE', '{"text": "\u2705 OK \u00b7 VM 100 qemu100 has migrated to pve02", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 VM 100 qemu100 has migrated to pve02", "emoji": false}}], "posted": {"channel": "C0OPS", "ts": "1798818027.000012"}}', 4102488008295593, 0, 4102488008886369, 4102488009002403, NULL);
INSERT INTO public.request VALUES ('auyer7xsr7', 'succeeded', 6, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"guest","after":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"before":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"guest.live-migration","fix":null,"level":"note","text":{"en":"Live migration pauses these VMs briefly at the switchover: 100 qemu100","fr":"La migration \u00e0 chaud suspend bri\u00e8vement ces VM lors de la bascule\u00a0: 100 qemu100"}},{"blocks":false,"code":"evacuate.target-capacity","fix":null,"level":"note","text":{"en":"pve02 gets 1 guest and has 53.1 GiB of 64 GiB left (allocated: 9 GiB, 6 of 16 CPUs)","fr":"pve02 re\u00e7oit 1 invit\u00e9 et garde 53,1 Gio libres sur 64 Gio (allou\u00e9s\u00a0: 9 Gio, 6 CPU sur 16)"}},{"blocks":false,"code":"policy.routine","fix":null,"level":"note","text":{"en":"The policy treats this change as routine","fr":"La politique consid\u00e8re cette modification comme courante"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"guest migrate 100 pve02","rests_on":{"by_ha":false,"cluster":"pve-prod","config_version":14,"guest_lock":"","guest_name":"qemu100","guest_node":"pve01","guest_status":"running","guest_type":"qemu","moves_along":{},"pending_options":[],"target":"pve02","vmid":100},"risk":"destructive","statement":null,"steps":[{"argv":["qm","migrate","100","pve02","--online"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\nif printf ''%s\\n'' \"$conf\" | sed ''/^\\[/,$d'' | grep ''^lock:'' >&2; then exit 1; fi\nmembers=$(cat /etc/pve/.members)\nprintf ''%s\\n'' \"$members\" | grep -q ''\"quorate\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\nprintf ''%s\\n'' \"$members\" | grep -q ''\"pve02\":.*\"online\": 1'' || { echo ''not so: pve02 online'' >&2; exit 1; }\nif cat /etc/pve/ha/manager_status 2>/dev/null | grep -q ''\"pve02\" *: *\"maintenance\"''; then echo ''not so: pve02 out of maintenance'' >&2; exit 1; fi\nis ''HA''\"''\"''s entries for vm:100'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\" 0\nconf=$(cat /etc/pve/nodes/pve01/qemu-server/100.conf)\nis ''name of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\" qemu100\n","marker":"migration finished successfully","on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"general":{"en":"each guest is on pve01 and unlocked","fr":"chaque invit\u00e9 est sur pve01 sans verrou"},"words":{"en":"guest 100 is on pve01 and unlocked","fr":"l''invit\u00e9 100 est sur pve01 sans verrou"}},{"words":{"en":"the cluster is quorate","fr":"le cluster a le quorum"}},{"general":{"en":"each target is online and not in maintenance","fr":"chaque cible est en ligne et hors maintenance"},"words":{"en":"pve02 is online and not in maintenance","fr":"pve02 est en ligne et hors maintenance"}},{"words":{"en":"no migrating guest joined or left HA","fr":"aucun invit\u00e9 \u00e0 migrer n''a rejoint ou quitt\u00e9 la HA"}},{"words":{"en":"VM 100 qemu100 is on pve01 under this name","fr":"VM 100 qemu100 est sur pve01 sous ce nom"}}],"secret":"","timeout_s":1104,"title":{"en":"Live-migrate 100 qemu100 to pve02","fr":"Migrer 100 qemu100 \u00e0 chaud vers pve02"}}],"undo":{"en":"Run /pve-cluster guest migrate 100 pve01","fr":"Lancez /pve-cluster guest migrate 100 pve01"},"v":1,"verb":"migrate","words":{"en":"Migrate VM 100 qemu100 from pve01 to pve02","fr":"Migrer VM 100 qemu100 de pve01 vers pve02"}}', 'a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"@requester"}],"tickets":[],"typed":false}', '', '', 4102488005872326, 4102502405872326, 4102488006634271, 4102488006634271, 4102488906634271, 4102488008274003, 1, 'vm:29065:141dfa', '', false, '', '', '{"en": "VM 100 qemu100 has migrated to pve02", "fr": "VM 100 qemu100 a migr\u00e9 vers pve02"}', NULL, 0, NULL, '', 0);
INSERT INTO public.request VALUES ('snsqk2e2xm', 'pending', 1, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"guest","after":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"before":{"expected":5,"needed":3,"present":5,"quorate":true,"survives":2},"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"guest.live-migration","fix":null,"level":"note","text":{"en":"Live migration pauses these VMs briefly at the switchover: 100 qemu100","fr":"La migration \u00e0 chaud suspend bri\u00e8vement ces VM lors de la bascule\u00a0: 100 qemu100"}},{"blocks":false,"code":"evacuate.target-capacity","fix":null,"level":"note","text":{"en":"pve01 gets 1 guest and has 55.1 GiB of 64 GiB left (allocated: 5 GiB, 4 of 16 CPUs)","fr":"pve01 re\u00e7oit 1 invit\u00e9 et garde 55,1 Gio libres sur 64 Gio (allou\u00e9s\u00a0: 5 Gio, 4 CPU sur 16)"}},{"blocks":false,"code":"policy.routine","fix":null,"level":"note","text":{"en":"The policy treats this change as routine","fr":"La politique consid\u00e8re cette modification comme courante"}}],"hosts":{"pve02":{"fingerprint":"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU","login":"root@127.0.0.1:29413"}},"line":"guest migrate 100 pve01","rests_on":{"by_ha":false,"cluster":"pve-prod","config_version":14,"guest_lock":"","guest_name":"qemu100","guest_node":"pve02","guest_status":"running","guest_type":"qemu","moves_along":{},"pending_options":[],"target":"pve01","vmid":100},"risk":"destructive","statement":null,"steps":[{"argv":["qm","migrate","100","pve01","--online"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve02\nconf=$(cat /etc/pve/nodes/pve02/qemu-server/100.conf)\nif printf ''%s\\n'' \"$conf\" | sed ''/^\\[/,$d'' | grep ''^lock:'' >&2; then exit 1; fi\nmembers=$(cat /etc/pve/.members)\nprintf ''%s\\n'' \"$members\" | grep -q ''\"quorate\": 1'' || { echo ''not so: quorum'' >&2; exit 1; }\nprintf ''%s\\n'' \"$members\" | grep -q ''\"pve01\":.*\"online\": 1'' || { echo ''not so: pve01 online'' >&2; exit 1; }\nif cat /etc/pve/ha/manager_status 2>/dev/null | grep -q ''\"pve01\" *: *\"maintenance\"''; then echo ''not so: pve01 out of maintenance'' >&2; exit 1; fi\nis ''HA''\"''\"''s entries for vm:100'' \"$(cat /etc/pve/ha/resources.cfg 2>/dev/null | grep -c ''^vm: *100$'' || true)\" 0\nconf=$(cat /etc/pve/nodes/pve02/qemu-server/100.conf)\nis ''name of guest 100'' \"$(printf ''%s\\n'' \"$conf\" | sed -n ''/^\\[/q; s/[[:space:]]*$//; s/^name:[[:space:]]*//p'')\" qemu100\n","marker":"migration finished successfully","on":"pve02","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"general":{"en":"each guest is on pve02 and unlocked","fr":"chaque invit\u00e9 est sur pve02 sans verrou"},"words":{"en":"guest 100 is on pve02 and unlocked","fr":"l''invit\u00e9 100 est sur pve02 sans verrou"}},{"words":{"en":"the cluster is quorate","fr":"le cluster a le quorum"}},{"general":{"en":"each target is online and not in maintenance","fr":"chaque cible est en ligne et hors maintenance"},"words":{"en":"pve01 is online and not in maintenance","fr":"pve01 est en ligne et hors maintenance"}},{"words":{"en":"no migrating guest joined or left HA","fr":"aucun invit\u00e9 \u00e0 migrer n''a rejoint ou quitt\u00e9 la HA"}},{"words":{"en":"VM 100 qemu100 is on pve02 under this name","fr":"VM 100 qemu100 est sur pve02 sous ce nom"}}],"secret":"","timeout_s":1104,"title":{"en":"Live-migrate 100 qemu100 to pve01","fr":"Migrer 100 qemu100 \u00e0 chaud vers pve01"}}],"undo":{"en":"Run /pve-cluster guest migrate 100 pve02","fr":"Lancez /pve-cluster guest migrate 100 pve02"},"v":1,"verb":"migrate","words":{"en":"Migrate VM 100 qemu100 from pve02 to pve01","fr":"Migrer VM 100 qemu100 de pve02 vers pve01"}}', '7cbb27a60bb0dd3038da7bcf1f294a757b0db5c4639a0a77c57a921259eeb805', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"@requester"}],"tickets":[],"typed":false}', '', '', 4102488009267867, 4102502409267867, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495209267867, '', 0);
INSERT INTO public.request_step VALUES ('auyer7xsr7', 0, 'done', 1, 'f2ff1404-a70a-45ce-ad6e-ae493a6d6248', 0, 'starting migration of VM 100 to node ''pve02'' (10.0.0.12)
migration finished successfully (duration 00:00:20)
', 4102488007397421, 4102488007820018);
INSERT INTO public.request_step VALUES ('snsqk2e2xm', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_vote VALUES ('auyer7xsr7', 'T0LOCAL/U0ALICE', 0, 'approve', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'alice', 'a875d5d8a6feca1e4dc18f827594286f8f4de0fc18dda1facf1f81e0f147f504', 4102488006634271, 'button', '', '', '["operators"]');
INSERT INTO public.sight VALUES ('pve-prod', 4102488000653592, 0, '{"at_us": 4102488000653592, "verdicts": {"status": {"level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "summary": {"en": "pve-prod has quorum: 5 of 5 votes. Tolerates 2 more failures", "fr": "pve-prod a le quorum\u00a0: 5 voix sur 5. Tol\u00e8re encore 2 pannes", "values": {}, "is_literal": true, "code": ""}}, "links status": {"level": "good", "text": {"en": "All connected: 12 connections over 2 links", "fr": "Tout est connect\u00e9\u00a0: 12 connexions sur 2 liens", "values": {}, "is_literal": true, "code": ""}, "summary": null}, "certs status": {"level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "summary": {"en": "Certificates read on 4 nodes", "fr": "Certificats lus sur 4 n\u0153uds", "values": {}, "is_literal": true, "code": ""}}}, "troubles": [{"about": "ends pve02 pveproxy-ssl.pem", "level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "fix": {"en": "Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "fr": "Renouvelez-le aupr\u00e8s de son \u00e9metteur\u00a0: pvecm ne modifie jamais pveproxy-ssl.pem. Pour utiliser ACME\u00a0: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "values": {}, "is_literal": true, "code": ""}, "by": "certs status", "command": "", "subject": {"nodes": ["pve02"], "guests": [], "storage": "", "link": null}, "faults": []}], "mute": [], "unchecked": [], "ceph_restart_effects": {}, "unchecked_guests": [], "figures": {"nodes": [{"name": "pve01", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve01", "used": 12884901888, "total": 103079215104}}, {"name": "pve02", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve02", "used": 12884901888, "total": 103079215104}}, {"name": "pve03", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 3, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve03", "used": 12884901888, "total": 103079215104}}, {"name": "pve04", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve04", "used": 12884901888, "total": 103079215104}}], "backups": {"failed": 0, "overdue": 0, "uncovered": 9, "unknown": 0}, "guest_names": "100 qemu100\n101 qemu101\n102 lxc102\n200 qemu200\n201 qemu201\n202 lxc202\n300 qemu300\n301 qemu301\n302 lxc302"}}', '{"judged_us": 4102488000653592, "suspected": {"ends pve02 pveproxy-ssl.pem": 4102488000653592}, "missed": [], "meant": [], "incidents": [], "ahead_us": 0, "failures": [], "contact": {"channel": "C0OPS", "every_us": 60000000, "hosts": ["SHA256:D2zNfh6aTZnO2R0d7jXaEOZzF5QjTDTxNqIAp7MDPSc", "SHA256:MWB+0O2LSJPBY4/ekQUgaXQeUi7svQMXWbQTYwFEC8o", "SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA", "SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU"], "membership_timeout_us": 7150000, "absent": [], "silence": null}}');
INSERT INTO public.sight VALUES ('pve-new', 4102488002255598, 0, '{"at_us": 4102488002255598, "verdicts": {"status": {"level": "note", "text": {"en": "Not in a cluster: all responding nodes are standalone", "fr": "Pas de cluster\u00a0: tous les n\u0153uds qui r\u00e9pondent sont autonomes", "values": {}, "is_literal": true, "code": "status.standalone"}, "summary": null}, "links status": {"level": "unknown", "text": {"en": "Link status is unknown: no node returned a corosync.conf", "fr": "\u00c9tat des liens inconnu\u00a0: aucun n\u0153ud n''a fourni de corosync.conf", "values": {}, "is_literal": true, "code": ""}, "summary": null}, "certs status": {"level": "good", "text": {"en": "All certificates are valid; the first expires in 730 days (3 nodes)", "fr": "Tous les certificats sont valides ; le premier expire dans 730 jours (3 n\u0153uds)", "values": {}, "is_literal": true, "code": ""}, "summary": null}}, "troubles": [], "mute": [], "unchecked": ["forced", "twice", "misplaced", "host-keys", "ha"], "ceph_restart_effects": {}, "unchecked_guests": [], "figures": {"nodes": [{"name": "new01", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "new01", "used": 12884901888, "total": 103079215104}}, {"name": "new02", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "new02", "used": 12884901888, "total": 103079215104}}, {"name": "new03", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "new03", "used": 12884901888, "total": 103079215104}}], "backups": {"failed": 0, "overdue": 0, "uncovered": 0, "unknown": 0}, "guest_names": ""}}', '{"judged_us": 0, "suspected": {}, "missed": [], "meant": [], "incidents": [], "ahead_us": 0, "failures": [], "contact": {"channel": "", "every_us": 0, "hosts": [], "membership_timeout_us": 0, "absent": [], "silence": null}}');
INSERT INTO public.sight VALUES ('slow:pve-new', 4102488002788336, 0, '', '{"at_us": 4102488002788336, "updates": {"new01": 8, "new03": 8, "new02": 8}, "reboots": {"new01": false, "new03": false, "new02": false}, "failures": 0, "tasks_read": ["new01", "new02", "new03"], "guest_names": "", "is_superseded": false}');
INSERT INTO public.snooze VALUES ('pve-prod', 'snooze', 'off pve03', 'node.offline', 'bad', 'alice', 'new disks', 4102488003718755, 4103092803718755);
INSERT INTO public.snooze VALUES ('pve-new', 'snooze', 'all', 'all', 'bad', 'alice', 'rack move', 4102488004024715, 4103092804024715);
SELECT pg_catalog.setval('public.inbox_id_seq', 9, true);
SELECT pg_catalog.setval('public.outbox_id_seq', 9, true);
SELECT pg_catalog.setval('public.procrastinate_events_id_seq', 2, true);
SELECT pg_catalog.setval('public.procrastinate_jobs_id_seq', 1, true);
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
