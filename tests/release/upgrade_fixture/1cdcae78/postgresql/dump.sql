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
INSERT INTO public.alembic_version VALUES ('0013');
INSERT INTO public.audit_anchor VALUES ('receipts', 7, 0, 0, NULL);
INSERT INTO public.audit_blob VALUES ('45e4283623105aca3faccba76af2b38b09520bfd94e2efd3e423f7b2942fd6ea', 'aseh72d663', 0, '\xfeadf4a1799177a18b7bc30b0bc1b7f2', '\x', NULL);
INSERT INTO public.audit_blob VALUES ('fdfa7bb596eea6a3191235293cab0fa40301a7ec2554d6ab58080024ea1234dd', 'aseh72d663', 7, '\x18a437eea20566cd5fb02ef266acc85f', '\x6163746976650a', NULL);
INSERT INTO public.audit_checkpoint VALUES (1, '93a64728-edfb-41f5-8d83-c073b801e497', 7, 'b2c50abd55c052e179d2f9edd8d270c850c3f0246104400e22cdebbf03877ad2', '74378cc954f224f3cd9ac01c0435a212f630c8081415e7a4e9a43a202339944d', 4102488000646649, 'ec857436f7b51600', 'c8916a897ab471caf746a31898f289abca78e32a3c07282f545cf233522f4dc823b6c5f7a32239adba28e07a5dbbc57abd86d5c64db2b43f16ec2b715340c60e', '["29e288bb515b787ab64cfdbf8c908cc638064ea1f2a92c96b13b64337c798a63", "97b366e6dff05d7ba7dea3af0f12b059844af8404ae03bef55e6379da4d2c37d", "383f7edd01248b53e9e486f1d9a0c04891e3a8766f6dcb075a23ee1da919a509"]');
INSERT INTO public.audit_checkpoint VALUES (2, '93a64728-edfb-41f5-8d83-c073b801e497', 30, '61a6666de25ac4c9780e2502fe9be28d8b61df2183019af9f66b2ca8ca5a25ea', 'cca20d0145c7a62b7ec44fa0f27b3a51ba4ad3391c787e6d801757840d6aaa97', 4102488004914092, 'ec857436f7b51600', '5afd63351eaec6c86d02fb67b4313c9543b35daf4cfa2366acfde79fb18a686729231cf3dcbefe84f7526362a28d99e75cebe625371091a078a68ab55af4400e', '["415196c06f002071bb8ca9fb520859ce5770df81d2d7ba0ce157f8c445c32a4d", "5dfec0893f6478d885118baff08255d871506296c6114bacf4fdb232ff92e31a", "aad53479b82afd355927b6fe2b8e5a573e7b9644f5d2968bc357a4f9b59fe46f", "cbcd33f4555a3755b03f6e22b09e1031eb950d7507d683d44bfd0248b732245f"]');
INSERT INTO public.audit_event VALUES (1, 1, '8ea648fa-a71a-434b-8c09-db72b04db777', 4102488000000000, 'ledger.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000000000,"cluster":null,"detail":{"deployment":"93a64728-edfb-41f5-8d83-c073b801e497","schema":"0013"},"event_id":"8ea648fa-a71a-434b-8c09-db72b04db777","kind":"ledger.started","outcome":null,"request_id":null,"seq":1,"v":1}', '0000000000000000000000000000000000000000000000000000000000000000', 'a6ffeac58b709e06be09b5c24db31d4ec21203c30a5ad2d6b2864326a79758ed');
INSERT INTO public.audit_event VALUES (1, 2, '9035689f-7fde-4df7-bd46-af879136e594', 4102488000023695, 'config.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000023695,"cluster":null,"detail":{"changed":{"audit.every_min":{"before":null,"now":"15"},"audit.former_keys":{"before":null,"now":"[]"},"audit.key":{"before":null,"now":"file:audit.key"},"audit.sign_promptly":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-new.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-new.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-new.bmc.new01.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-new.bmc.new01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new01.identity":{"before":null,"now":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a"},"clusters.pve-new.bmc.new01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new01.port":{"before":null,"now":"45323"},"clusters.pve-new.bmc.new01.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new01.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new02.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-new.bmc.new02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new02.identity":{"before":null,"now":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2"},"clusters.pve-new.bmc.new02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new02.port":{"before":null,"now":"38777"},"clusters.pve-new.bmc.new02.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new02.user":{"before":null,"now":"admin"},"clusters.pve-new.bmc.new03.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-new.bmc.new03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.bmc.new03.identity":{"before":null,"now":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855"},"clusters.pve-new.bmc.new03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-new.bmc.new03.port":{"before":null,"now":"36843"},"clusters.pve-new.bmc.new03.protocol":{"before":null,"now":"redfish"},"clusters.pve-new.bmc.new03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-new.bmc.new03.user":{"before":null,"now":"admin"},"clusters.pve-new.channels":{"before":null,"now":"[C0NEW]"},"clusters.pve-new.default":{"before":null,"now":"False"},"clusters.pve-new.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 43001}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 39255}]"},"clusters.pve-new.protected_guests":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-new.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-new.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-new.qnetd.port":{"before":null,"now":"36873"},"clusters.pve-prod.backup_exempt.all":{"before":null,"now":"False"},"clusters.pve-prod.backup_exempt.guests":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.pools":{"before":null,"now":"[]"},"clusters.pve-prod.backup_exempt.tags":{"before":null,"now":"[]"},"clusters.pve-prod.bmc.pve01.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-prod.bmc.pve01.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve01.identity":{"before":null,"now":"uuid:14febab0-a6e5-5817-96da-9663819897ae"},"clusters.pve-prod.bmc.pve01.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve01.port":{"before":null,"now":"34377"},"clusters.pve-prod.bmc.pve01.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve01.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve01.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve02.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-prod.bmc.pve02.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve02.identity":{"before":null,"now":"uuid:3b712774-7956-5f38-bb3e-911137f7b063"},"clusters.pve-prod.bmc.pve02.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve02.port":{"before":null,"now":"44579"},"clusters.pve-prod.bmc.pve02.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve02.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve02.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve03.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-prod.bmc.pve03.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve03.identity":{"before":null,"now":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839"},"clusters.pve-prod.bmc.pve03.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve03.port":{"before":null,"now":"29418"},"clusters.pve-prod.bmc.pve03.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve03.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve03.user":{"before":null,"now":"admin"},"clusters.pve-prod.bmc.pve04.fingerprint":{"before":null,"now":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9"},"clusters.pve-prod.bmc.pve04.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.bmc.pve04.identity":{"before":null,"now":"uuid:b575793b-13ef-591b-b146-a5284f781687"},"clusters.pve-prod.bmc.pve04.password":{"before":null,"now":"file:bmc_password"},"clusters.pve-prod.bmc.pve04.port":{"before":null,"now":"34997"},"clusters.pve-prod.bmc.pve04.protocol":{"before":null,"now":"redfish"},"clusters.pve-prod.bmc.pve04.system":{"before":null,"now":"/redfish/v1/Systems/1"},"clusters.pve-prod.bmc.pve04.user":{"before":null,"now":"admin"},"clusters.pve-prod.channels":{"before":null,"now":"[C0OPS]"},"clusters.pve-prod.default":{"before":null,"now":"True"},"clusters.pve-prod.nodes":{"before":null,"now":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]"},"clusters.pve-prod.protected_guests":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.fingerprints":{"before":null,"now":"[]"},"clusters.pve-prod.qnetd.host":{"before":null,"now":"127.0.0.1"},"clusters.pve-prod.qnetd.name":{"before":null,"now":"qnetd"},"clusters.pve-prod.qnetd.port":{"before":null,"now":"33163"},"clusters.pve-prod.watch.every_s":{"before":null,"now":"60"},"clusters.pve-prod.watch.hours":{"before":null,"now":""},"commands.list-dumps.argv":{"before":null,"now":"ls ''/var/lib/vz/dump/vzdump*'' ''&&'' echo ''{{node}}''"},"commands.list-dumps.check":{"before":null,"now":""},"commands.list-dumps.description":{"before":null,"now":"List backups, with syntax that no shell reads"},"commands.list-dumps.parameters":{"before":null,"now":"{}"},"commands.list-dumps.timeout_s":{"before":null,"now":"60"},"commands.list-folder.argv":{"before":null,"now":"sh -c ''ls /srv/scratch/\"$1\"'' ''{folder}''"},"commands.list-folder.check":{"before":null,"now":""},"commands.list-folder.description":{"before":null,"now":"List a folder, whose name the script never gets"},"commands.list-folder.parameters":{"before":null,"now":"{\"folder\": {\"choices\": [\"build\"]}}"},"commands.list-folder.timeout_s":{"before":null,"now":"60"},"commands.restart-unit.argv":{"before":null,"now":"systemctl restart ''{unit}''"},"commands.restart-unit.check":{"before":null,"now":"systemctl is-active ''{unit}''"},"commands.restart-unit.description":{"before":null,"now":"Restart a systemd unit"},"commands.restart-unit.parameters":{"before":null,"now":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}"},"commands.restart-unit.timeout_s":{"before":null,"now":"200"},"commands.restart.argv":{"before":null,"now":"systemctl restart ''{unit}''"},"commands.restart.check":{"before":null,"now":"systemctl is-active ''{unit}''"},"commands.restart.description":{"before":null,"now":"Restart a unit"},"commands.restart.parameters":{"before":null,"now":"{\"unit\": {\"choices\": [\"chrony\", \"watchdog-mux\"]}}"},"commands.restart.timeout_s":{"before":null,"now":"90"},"commands.set-cores.argv":{"before":null,"now":"qm set ''{vm}'' --cores ''{cores}''"},"commands.set-cores.check":{"before":null,"now":""},"commands.set-cores.description":{"before":null,"now":"Set a VM''s cores"},"commands.set-cores.parameters":{"before":null,"now":"{\"vm\": {\"guest\": \"vm\"}, \"cores\": {\"min\": 1, \"max\": 8}}"},"commands.set-cores.timeout_s":{"before":null,"now":"60"},"http.host":{"before":null,"now":"127.0.0.1"},"http.port":{"before":null,"now":"0"},"reminders.first_h":{"before":null,"now":"8"},"reminders.then_every_h":{"before":null,"now":"24"},"slack.app_token":{"before":null,"now":"file:app_token"},"slack.base_url":{"before":null,"now":"http://127.0.0.1:45287/api/"},"slack.bot_token":{"before":null,"now":"file:bot_token"},"slack.language":{"before":null,"now":"en"},"slack.signing_secret":{"before":null,"now":"file:signing_secret"},"slack.teams":{"before":null,"now":"[]"},"slack.transport":{"before":null,"now":"socket"},"ssh.agent":{"before":null,"now":"False"},"ssh.connect_timeout_s":{"before":null,"now":"5"},"ssh.jump":{"before":null,"now":""},"ssh.keepalive_s":{"before":null,"now":"15"},"ssh.key":{"before":null,"now":"/proc/self/cwd/id_ed25519"},"ssh.known_hosts":{"before":null,"now":"/proc/self/cwd/known_hosts"},"ssh.login_timeout_s":{"before":null,"now":"10"},"ssh.max_sessions":{"before":null,"now":"8"},"ssh.reader":{"before":null,"now":"False"},"ssh.sudo":{"before":null,"now":"False"},"ssh.user":{"before":null,"now":"root"}},"is_first":true,"now":{"audit.every_min":"15","audit.former_keys":"[]","audit.key":"file:audit.key","audit.reading.everybody":"clusters","audit.reading.timezone":"UTC","audit.sign_promptly":"False","clusters.pve-new.backup_exempt.all":"False","clusters.pve-new.backup_exempt.guests":"[]","clusters.pve-new.backup_exempt.pools":"[]","clusters.pve-new.backup_exempt.tags":"[]","clusters.pve-new.bmc.new01.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-new.bmc.new01.host":"127.0.0.1","clusters.pve-new.bmc.new01.identity":"uuid:d7fa70be-0a80-55e6-800c-fb993823df1a","clusters.pve-new.bmc.new01.password":"file:bmc_password","clusters.pve-new.bmc.new01.port":"45323","clusters.pve-new.bmc.new01.protocol":"redfish","clusters.pve-new.bmc.new01.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new01.user":"admin","clusters.pve-new.bmc.new02.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-new.bmc.new02.host":"127.0.0.1","clusters.pve-new.bmc.new02.identity":"uuid:5e047199-b33b-5ddd-92ba-bd269a37bdd2","clusters.pve-new.bmc.new02.password":"file:bmc_password","clusters.pve-new.bmc.new02.port":"38777","clusters.pve-new.bmc.new02.protocol":"redfish","clusters.pve-new.bmc.new02.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new02.user":"admin","clusters.pve-new.bmc.new03.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-new.bmc.new03.host":"127.0.0.1","clusters.pve-new.bmc.new03.identity":"uuid:78552925-f990-5e8c-a8ed-809b3db7c855","clusters.pve-new.bmc.new03.password":"file:bmc_password","clusters.pve-new.bmc.new03.port":"36843","clusters.pve-new.bmc.new03.protocol":"redfish","clusters.pve-new.bmc.new03.system":"/redfish/v1/Systems/1","clusters.pve-new.bmc.new03.user":"admin","clusters.pve-new.channels":"[C0NEW]","clusters.pve-new.default":"False","clusters.pve-new.nodes":"[{fingerprints = [], host = 127.0.0.1, name = new01, port = 29412}, {fingerprints = [], host = 127.0.0.1, name = new02, port = 43001}, {fingerprints = [], host = 127.0.0.1, name = new03, port = 39255}]","clusters.pve-new.protected_guests":"[]","clusters.pve-new.qnetd.fingerprints":"[]","clusters.pve-new.qnetd.host":"127.0.0.1","clusters.pve-new.qnetd.name":"qnetd","clusters.pve-new.qnetd.port":"36873","clusters.pve-prod.backup_exempt.all":"False","clusters.pve-prod.backup_exempt.guests":"[]","clusters.pve-prod.backup_exempt.pools":"[]","clusters.pve-prod.backup_exempt.tags":"[]","clusters.pve-prod.bmc.pve01.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-prod.bmc.pve01.host":"127.0.0.1","clusters.pve-prod.bmc.pve01.identity":"uuid:14febab0-a6e5-5817-96da-9663819897ae","clusters.pve-prod.bmc.pve01.password":"file:bmc_password","clusters.pve-prod.bmc.pve01.port":"34377","clusters.pve-prod.bmc.pve01.protocol":"redfish","clusters.pve-prod.bmc.pve01.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve01.user":"admin","clusters.pve-prod.bmc.pve02.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-prod.bmc.pve02.host":"127.0.0.1","clusters.pve-prod.bmc.pve02.identity":"uuid:3b712774-7956-5f38-bb3e-911137f7b063","clusters.pve-prod.bmc.pve02.password":"file:bmc_password","clusters.pve-prod.bmc.pve02.port":"44579","clusters.pve-prod.bmc.pve02.protocol":"redfish","clusters.pve-prod.bmc.pve02.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve02.user":"admin","clusters.pve-prod.bmc.pve03.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-prod.bmc.pve03.host":"127.0.0.1","clusters.pve-prod.bmc.pve03.identity":"uuid:1894462e-d6c8-5efa-9952-8d23c84bf839","clusters.pve-prod.bmc.pve03.password":"file:bmc_password","clusters.pve-prod.bmc.pve03.port":"29418","clusters.pve-prod.bmc.pve03.protocol":"redfish","clusters.pve-prod.bmc.pve03.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve03.user":"admin","clusters.pve-prod.bmc.pve04.fingerprint":"6B:06:2E:B2:69:21:2A:14:EB:0F:A9:3F:2C:A4:78:8E:6B:03:0B:0D:E5:CB:94:14:A7:A3:89:92:55:C6:D2:D9","clusters.pve-prod.bmc.pve04.host":"127.0.0.1","clusters.pve-prod.bmc.pve04.identity":"uuid:b575793b-13ef-591b-b146-a5284f781687","clusters.pve-prod.bmc.pve04.password":"file:bmc_password","clusters.pve-prod.bmc.pve04.port":"34997","clusters.pve-prod.bmc.pve04.protocol":"redfish","clusters.pve-prod.bmc.pve04.system":"/redfish/v1/Systems/1","clusters.pve-prod.bmc.pve04.user":"admin","clusters.pve-prod.channels":"[C0OPS]","clusters.pve-prod.default":"True","clusters.pve-prod.nodes":"[{fingerprints = [], host = 127.0.0.1, name = pve01, port = 29411}, {fingerprints = [], host = 127.0.0.1, name = pve02, port = 29413}, {fingerprints = [], host = 127.0.0.1, name = pve03, port = 29414}, {fingerprints = [], host = 127.0.0.1, name = pve04, port = 29415}]","clusters.pve-prod.protected_guests":"[]","clusters.pve-prod.qnetd.fingerprints":"[]","clusters.pve-prod.qnetd.host":"127.0.0.1","clusters.pve-prod.qnetd.name":"qnetd","clusters.pve-prod.qnetd.port":"33163","clusters.pve-prod.watch.every_s":"60","clusters.pve-prod.watch.hours":"","commands.list-dumps.argv":"ls ''/var/lib/vz/dump/vzdump*'' ''&&'' echo ''{{node}}''","commands.list-dumps.check":"","commands.list-dumps.description":"List backups, with syntax that no shell reads","commands.list-dumps.parameters":"{}","commands.list-dumps.timeout_s":"60","commands.list-folder.argv":"sh -c ''ls /srv/scratch/\"$1\"'' ''{folder}''","commands.list-folder.check":"","commands.list-folder.description":"List a folder, whose name the script never gets","commands.list-folder.parameters":"{\"folder\": {\"choices\": [\"build\"]}}","commands.list-folder.timeout_s":"60","commands.restart-unit.argv":"systemctl restart ''{unit}''","commands.restart-unit.check":"systemctl is-active ''{unit}''","commands.restart-unit.description":"Restart a systemd unit","commands.restart-unit.parameters":"{\"unit\": {\"choices\": [\"chrony\", \"cron\", \"postfix\"]}}","commands.restart-unit.timeout_s":"200","commands.restart.argv":"systemctl restart ''{unit}''","commands.restart.check":"systemctl is-active ''{unit}''","commands.restart.description":"Restart a unit","commands.restart.parameters":"{\"unit\": {\"choices\": [\"chrony\", \"watchdog-mux\"]}}","commands.restart.timeout_s":"90","commands.set-cores.argv":"qm set ''{vm}'' --cores ''{cores}''","commands.set-cores.check":"","commands.set-cores.description":"Set a VM''s cores","commands.set-cores.parameters":"{\"vm\": {\"guest\": \"vm\"}, \"cores\": {\"min\": 1, \"max\": 8}}","commands.set-cores.timeout_s":"60","http.host":"127.0.0.1","http.port":"0","people.operator.accounts":"[T0LOCAL/U0CAROL]","people.operator.logins":"[root]","policy":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}]","reminders.first_h":"8","reminders.then_every_h":"24","slack.app_token":"file:app_token","slack.base_url":"http://127.0.0.1:45287/api/","slack.bot_token":"file:bot_token","slack.language":"en","slack.signing_secret":"file:signing_secret","slack.teams":"[]","slack.transport":"socket","ssh.agent":"False","ssh.connect_timeout_s":"5","ssh.jump":"","ssh.keepalive_s":"15","ssh.key":"/proc/self/cwd/id_ed25519","ssh.known_hosts":"/proc/self/cwd/known_hosts","ssh.login_timeout_s":"10","ssh.max_sessions":"8","ssh.reader":"False","ssh.sudo":"False","ssh.user":"root"}},"event_id":"9035689f-7fde-4df7-bd46-af879136e594","kind":"config.changed","outcome":"changed","request_id":null,"seq":2,"v":1}', 'a6ffeac58b709e06be09b5c24db31d4ec21203c30a5ad2d6b2864326a79758ed', 'b6e6720338e7def21568b7971400c7c9d385753aaddb49cf7c9df21924c106ff');
INSERT INTO public.audit_event VALUES (1, 3, '2e18f179-c733-44fb-8fdd-16cb42930c1f', 4102488000048020, 'policy.changed', 'bot', NULL, NULL, NULL, 'changed', '{"action":null,"actor":"bot","at_us":4102488000048020,"cluster":null,"detail":{"changed":{"audit.reading.everybody":{"before":null,"now":"clusters"},"audit.reading.timezone":{"before":null,"now":"UTC"},"policy":{"before":null,"now":"[{actions = [daemon, guest, logs, power, poweroff, recover, run], approvals = [], approve_within_min = None, clusters = [], cooldown_min = 0, escalate_to = None, execute_within_min = 15, groups = [], hours = , reason = False, risks = [], scheduled_hours = , ticket = , typed = False}]"}}},"event_id":"2e18f179-c733-44fb-8fdd-16cb42930c1f","kind":"policy.changed","outcome":"changed","request_id":null,"seq":3,"v":1}', 'b6e6720338e7def21568b7971400c7c9d385753aaddb49cf7c9df21924c106ff', '8e2d50a97c3ab1bcdaa72334e403615d72d1ee5a57a94dab7327897ce6ed8f26');
INSERT INTO public.audit_event VALUES (1, 4, '8c34fed7-d3e5-416d-aae9-aa874665ff58', 4102488000054158, 'person.linked', 'bot', NULL, NULL, NULL, 'linked', '{"action":null,"actor":"bot","at_us":4102488000054158,"cluster":null,"detail":{"changed":{"people.operator.accounts":{"before":null,"now":"[T0LOCAL/U0CAROL]"},"people.operator.logins":{"before":null,"now":"[root]"}},"person":"operator"},"event_id":"8c34fed7-d3e5-416d-aae9-aa874665ff58","kind":"person.linked","outcome":"linked","request_id":null,"seq":4,"v":1}', '8e2d50a97c3ab1bcdaa72334e403615d72d1ee5a57a94dab7327897ce6ed8f26', 'e483c7eec9a0e9f8f4fe32dac7ef2a1c04536a5990681f186045d6395927c259');
INSERT INTO public.audit_event VALUES (1, 5, '79dd9752-7a15-4480-994f-e5f1d8dd8e40', 4102488000067377, 'bot.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000067377,"cluster":null,"detail":{"clusters":["pve-new","pve-prod"]},"event_id":"79dd9752-7a15-4480-994f-e5f1d8dd8e40","kind":"bot.started","outcome":null,"request_id":null,"seq":5,"v":1}', 'e483c7eec9a0e9f8f4fe32dac7ef2a1c04536a5990681f186045d6395927c259', '6adb851197a1e50c2f5e31ed853e4590f237f3f9b1b427d095ebb33ac08e9894');
INSERT INTO public.audit_event VALUES (1, 6, 'ba6332a4-e5f5-43f1-8940-2cf5d062c8f9', 4102488000553178, 'clock.ahead', 'bot', NULL, NULL, NULL, 'ahead', '{"action":null,"actor":"bot","at_us":4102488000553178,"cluster":null,"detail":{"lead_us":2303892314732438},"event_id":"ba6332a4-e5f5-43f1-8940-2cf5d062c8f9","kind":"clock.ahead","outcome":"ahead","request_id":null,"seq":6,"v":1}', '6adb851197a1e50c2f5e31ed853e4590f237f3f9b1b427d095ebb33ac08e9894', 'c3c6e82570d41deb1a7d06e22176ce6600227df58bb50945f3975662563d6950');
INSERT INTO public.audit_event VALUES (1, 7, '6ed260f8-351f-43f0-8e24-b2b37421a620', 4102488000553178, 'audit.key_changed', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488000553178,"cluster":null,"detail":{"before":null,"key_id":"ec857436f7b51600","public":"359400daf4d5f25f301229f3c3768686d0f68a3fcbf5654f6349ba881613e07a"},"event_id":"6ed260f8-351f-43f0-8e24-b2b37421a620","kind":"audit.key_changed","outcome":null,"request_id":null,"seq":7,"v":1}', 'c3c6e82570d41deb1a7d06e22176ce6600227df58bb50945f3975662563d6950', '74378cc954f224f3cd9ac01c0435a212f630c8081415e7a4e9a43a202339944d');
INSERT INTO public.audit_event VALUES (1, 8, '4c7251a2-e13e-499f-af5f-5261363df3cd', 4102488000731090, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488000731090,"cluster":null,"detail":{"at_us":4102488000628525,"channel":"C0OPS","key":"command/1.1798595685.00000000000000000000000000000001","line":"run restart pve01 chrony","via":"slack"},"event_id":"4c7251a2-e13e-499f-af5f-5261363df3cd","kind":"command.received","outcome":null,"request_id":null,"seq":8,"v":1}', '74378cc954f224f3cd9ac01c0435a212f630c8081415e7a4e9a43a202339944d', 'edce4b78947aa808cc35d01c13d2ccbcf5e854cb23d53bf0c4ea5e5f6371623a');
INSERT INTO public.audit_event VALUES (1, 9, '62d177ae-a17b-4d6f-98f5-2b2ca697ad7f', 4102488001126685, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', NULL, 'answered', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488001126685,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/1.1798595685.00000000000000000000000000000001","line":"run restart pve01 chrony","name":"alice","outputs":[{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"8bf6ae862dacb00965a51b0d8478b134018fde72c952550d7bfde563ebb463d4","took_us":6565},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"fde0b105b222d680923b8bd6e14cea64f1ae965ff25831cc2f9bf29dd425a3cc","took_us":5712}],"said":"Request aseh72d663 is awaiting approval: Run restart chrony on pve01. Needed: any full member but the requester","took_us":479350,"verb":"restart","via":"slack"},"event_id":"62d177ae-a17b-4d6f-98f5-2b2ca697ad7f","kind":"command.answered","outcome":"answered","request_id":null,"seq":9,"v":1}', 'edce4b78947aa808cc35d01c13d2ccbcf5e854cb23d53bf0c4ea5e5f6371623a', 'e2a8a66c9639e1f798787121b9ee498b5f4751804237264ac90675b44ecc5c0c');
INSERT INTO public.audit_event VALUES (1, 10, 'f204d911-08ca-45ec-8317-1a064c9df722', 4102488001164760, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', 'aseh72d663', 'pending', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488001164760,"cluster":"pve-prod","detail":{"approve_by_us":4102502400914062,"channel":"C0OPS","created_us":4102488000914062,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"run\",\"after\":null,\"before\":null,\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"run.team-defined\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s\",\"fr\":\"Votre \\u00e9quipe a d\\u00e9fini cette commande, et le bot ne peut pas pr\\u00e9voir son effet. Elle s''ex\\u00e9cute en root, et est interrompue apr\\u00e8s 90 s\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"run restart pve01 chrony\",\"rests_on\":{\"command\":\"restart\",\"declaration\":\"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731\",\"has_check\":true,\"node\":\"pve01\"},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"systemctl\",\"restart\",\"chrony\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\n\",\"key_commands\":[\"systemctl restart chrony\"],\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Restart a unit\",\"fr\":\"Restart a unit\"}},{\"argv\":[\"systemctl\",\"is-active\",\"chrony\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\n\",\"key_commands\":[\"systemctl is-active chrony\"],\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Run the command''s check\",\"fr\":\"Lancer la v\\u00e9rification de la commande\"}}],\"undo\":{\"en\":\"The bot does not know how to undo this command\",\"fr\":\"Le bot ne sait pas annuler cette commande\"},\"v\":1,\"verb\":\"restart\",\"words\":{\"en\":\"Run restart chrony on pve01\",\"fr\":\"Lancer restart chrony sur pve01\"}}","plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","reason":"","stamp":"8e2bcc35fc4740c7f64317c9c7b190d3001a3e417814ea30ffe1b4769238ce07","ticket":""},"event_id":"f204d911-08ca-45ec-8317-1a064c9df722","kind":"request.created","outcome":"pending","request_id":"aseh72d663","seq":10,"v":1}', 'e2a8a66c9639e1f798787121b9ee498b5f4751804237264ac90675b44ecc5c0c', '373543b76922224810dfacc3bdb46a91719cac021267cfbbe1b34ac89dc5e9d8');
INSERT INTO public.audit_event VALUES (1, 11, '09348e29-0cd0-4fd8-be73-1a1c43070230', 4102488001790650, 'command.received', 'T0LOCAL/U0BOB', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488001790650,"cluster":null,"detail":{"at_us":4102488001778657,"channel":"C0OPS","key":"click/fe7be4dbfb0174e8e8e16a60bda115906ae3d11afdf2c83cd02c4f109df22af3","line":"approve aseh72d663","via":"slack"},"event_id":"09348e29-0cd0-4fd8-be73-1a1c43070230","kind":"command.received","outcome":null,"request_id":null,"seq":11,"v":1}', '373543b76922224810dfacc3bdb46a91719cac021267cfbbe1b34ac89dc5e9d8', 'ef386dc395c83d3457fcb87536f6f1c81babd3ac721736a7c05c6b82f2263145');
INSERT INTO public.audit_event VALUES (1, 12, '17fcae70-685e-4a3f-937d-b4a38deac7ee', 4102488001790650, 'vote.recorded', 'T0LOCAL/U0BOB', 'pve-prod', 'run', 'aseh72d663', 'approve', '{"action":"run","actor":"T0LOCAL/U0BOB","at_us":4102488001790650,"cluster":"pve-prod","detail":{"at_us":4102488001790650,"groups":[],"name":"bob","number":0,"person":"T0LOCAL/U0BOB","plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","stamp":"50101ea40a7e00eaba4e8e0da71b23f49b467772691c7ef2dd984771c68af91f","statement":"","typed":"","via":"button"},"event_id":"17fcae70-685e-4a3f-937d-b4a38deac7ee","kind":"vote.recorded","outcome":"approve","request_id":"aseh72d663","seq":12,"v":1}', 'ef386dc395c83d3457fcb87536f6f1c81babd3ac721736a7c05c6b82f2263145', '6fdef24fe87952c134ee431526e028695ccbd8f5b38b4c4009bd7e27d75dd8b2');
INSERT INTO public.audit_event VALUES (1, 15, 'e9b73b96-2d87-41b5-a0d7-da0d08c05134', 4102488002157994, 'run.claimed', 'bot', 'pve-prod', 'run', 'aseh72d663', 'running', '{"action":"run","actor":"bot","at_us":4102488002157994,"cluster":"pve-prod","detail":{"plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","set":{"fence":1,"owner":"vm:14736:617470","why":null},"stamp":"84fa14bab6c4fb70373ee14b23c7ae0480d070d497dd1c8723a319910fd6ec69","why":null},"event_id":"e9b73b96-2d87-41b5-a0d7-da0d08c05134","kind":"run.claimed","outcome":"running","request_id":"aseh72d663","seq":15,"v":1}', '8134f347fac41fb5240722b6953ae418cd773074f854b7567035a8016ddcb95e', '357a8540c1a86e04de6479ea207dfd71ce2137607c61a39da960dde582796eb0');
INSERT INTO public.audit_event VALUES (1, 13, '4852afb5-4387-4064-b9a8-8475867ded2a', 4102488001790650, 'request.approved', 'T0LOCAL/U0BOB', 'pve-prod', 'run', 'aseh72d663', 'approved', '{"action":"run","actor":"T0LOCAL/U0BOB","at_us":4102488001790650,"cluster":"pve-prod","detail":{"plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","set":{"approved_us":4102488001790650,"execute_by_us":4102488901790650,"not_before_us":4102488001790650,"why":null},"stamp":"932fe7aadb528a9240fdd0a21d878a6f7048c3e13eaceda64b3d53ebbcee3440","why":null},"event_id":"4852afb5-4387-4064-b9a8-8475867ded2a","kind":"request.approved","outcome":"approved","request_id":"aseh72d663","seq":13,"v":1}', '6fdef24fe87952c134ee431526e028695ccbd8f5b38b4c4009bd7e27d75dd8b2', 'dc96c68b984f0628551d9082445ed0f5886a7fccbfcfe272f5fc8d4f2efba853');
INSERT INTO public.audit_event VALUES (1, 14, '13c66903-e6cd-4dbc-951f-ba3bf3896d92', 4102488001965602, 'command.answered', 'T0LOCAL/U0BOB', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"T0LOCAL/U0BOB","at_us":4102488001965602,"cluster":null,"detail":{"channel":"C0OPS","key":"click/fe7be4dbfb0174e8e8e16a60bda115906ae3d11afdf2c83cd02c4f109df22af3","line":"approve aseh72d663","name":"bob","outputs":[],"said":"Your decision is recorded","took_us":184417,"verb":null,"via":"slack"},"event_id":"13c66903-e6cd-4dbc-951f-ba3bf3896d92","kind":"command.answered","outcome":"answered","request_id":null,"seq":14,"v":1}', 'dc96c68b984f0628551d9082445ed0f5886a7fccbfcfe272f5fc8d4f2efba853', '8134f347fac41fb5240722b6953ae418cd773074f854b7567035a8016ddcb95e');
INSERT INTO public.audit_event VALUES (1, 16, '9db50ab3-001a-4399-b126-067aa5370700', 4102488002248498, 'run.started', 'bot', 'pve-prod', 'run', 'aseh72d663', 'started', '{"action":"run","actor":"bot","at_us":4102488002248498,"cluster":"pve-prod","detail":{"argv":["systemctl","restart","chrony"],"boot_id":"d83be8ef-65cc-49c7-8d56-968e7cf17bbe","fence":1,"guard_sha256":"5cd658278a8488c8c033f894f81fa63cec4486b322db2be6290d81e553cdabc4","node":"pve01","plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","stamp":"c8a58f0fd78b3fa2fa2967806762ae624c9cf98fcad531533cebf1d8a29011c6","started_us":4102488002248498,"step":0},"event_id":"9db50ab3-001a-4399-b126-067aa5370700","kind":"run.started","outcome":"started","request_id":"aseh72d663","seq":16,"v":1}', '357a8540c1a86e04de6479ea207dfd71ce2137607c61a39da960dde582796eb0', 'c24addb771485962bd4d43b21621906c6e09a2ce46838040841323efc9e6ef6f');
INSERT INTO public.audit_event VALUES (1, 17, 'a9980058-e8e7-4776-9103-eadaa4f4d1b6', 4102488002444747, 'run.finished', 'bot', 'pve-prod', 'run', 'aseh72d663', 'done', '{"action":"run","actor":"bot","at_us":4102488002444747,"cluster":"pve-prod","detail":{"argv":["systemctl","restart","chrony"],"exit":0,"fence":1,"finished_us":4102488002444747,"node":"pve01","output":{"bytes":0,"digest":"45e4283623105aca3faccba76af2b38b09520bfd94e2efd3e423f7b2942fd6ea"},"plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","stamp":"e26fd6b82a60c2a17e7c2591d0228c530c3938c820a23d06bd3663f6424ee144","started_us":4102488002248498,"step":0,"took_us":196249},"event_id":"a9980058-e8e7-4776-9103-eadaa4f4d1b6","kind":"run.finished","outcome":"done","request_id":"aseh72d663","seq":17,"v":1}', 'c24addb771485962bd4d43b21621906c6e09a2ce46838040841323efc9e6ef6f', 'eb34ccca2ebda21d943e6822763c9ab0fda7ba7e4f080aca950ba4188e694a51');
INSERT INTO public.audit_event VALUES (1, 19, '89314163-4f15-4b61-a006-e1199b2e539e', 4102488002739405, 'run.finished', 'bot', 'pve-prod', 'run', 'aseh72d663', 'done', '{"action":"run","actor":"bot","at_us":4102488002739405,"cluster":"pve-prod","detail":{"argv":["systemctl","is-active","chrony"],"exit":0,"fence":1,"finished_us":4102488002739405,"node":"pve01","output":{"bytes":7,"digest":"fdfa7bb596eea6a3191235293cab0fa40301a7ec2554d6ab58080024ea1234dd"},"plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","stamp":"4d49e2a69641a94d6f34084c0c7b4cc9b0d1632d063b3c546c102c40ffb2dbfc","started_us":4102488002532177,"step":1,"took_us":207228},"event_id":"89314163-4f15-4b61-a006-e1199b2e539e","kind":"run.finished","outcome":"done","request_id":"aseh72d663","seq":19,"v":1}', 'e0fb30c9109fdc4dbf6f2f0119eadd9309d1f86c2f28ab4ca5163d72a7142b28', '824cc769d2f74e1ebfa2943dbbf9c804adaf611f784057d17773b2907c87aec0');
INSERT INTO public.audit_event VALUES (1, 20, '004b3e50-a746-4da2-983d-37afa27ba0e3', 4102488002789270, 'run.succeeded', 'bot', 'pve-prod', 'run', 'aseh72d663', 'succeeded', '{"action":"run","actor":"bot","at_us":4102488002789270,"cluster":"pve-prod","detail":{"plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","set":{"why":"restart ran on pve01, and its check succeeded"},"stamp":"a2ed318027e4263403074858aae2e4ce751b90a9c1195f8c210d7c5385f053fe","why":"restart ran on pve01, and its check succeeded"},"event_id":"004b3e50-a746-4da2-983d-37afa27ba0e3","kind":"run.succeeded","outcome":"succeeded","request_id":"aseh72d663","seq":20,"v":1}', '824cc769d2f74e1ebfa2943dbbf9c804adaf611f784057d17773b2907c87aec0', '08df7e7a848dd79147d1e7d70485e56132d1e742b7ba3cfb2129b35157cd4d0b');
INSERT INTO public.audit_event VALUES (1, 21, '60afb2f3-1c50-4f09-8224-e43bd1aca8fd', 4102488003008706, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488003008706,"cluster":null,"detail":{"at_us":4102488003001439,"channel":"C0OPS","key":"command/3.1798595688.00000000000000000000000000000003","line":"run restart pve02 chrony","via":"slack"},"event_id":"60afb2f3-1c50-4f09-8224-e43bd1aca8fd","kind":"command.received","outcome":null,"request_id":null,"seq":21,"v":1}', '08df7e7a848dd79147d1e7d70485e56132d1e742b7ba3cfb2129b35157cd4d0b', '21755a7be69c1f51cb6e4015d2e30c9895a17fa6394f8e9640c3400479048b58');
INSERT INTO public.audit_event VALUES (1, 25, '79992a68-6f6d-4430-9495-97b561afbdda', 4102488003642030, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', NULL, 'answered', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488003642030,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/4.1798595688.00000000000000000000000000000004","line":"run restart pve02 watchdog-mux","name":"alice","outputs":[{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve02","sha256":"31a384c2786f84247e13726487f4108e9388b93cbb8881f0bb8cd65521679ed8","took_us":4033},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve02","sha256":"31a384c2786f84247e13726487f4108e9388b93cbb8881f0bb8cd65521679ed8","took_us":6321}],"said":"Request xkfm7a7efa is awaiting approval: Run restart watchdog-mux on pve02. Needed: any full member but the requester","took_us":139650,"verb":"restart","via":"slack"},"event_id":"79992a68-6f6d-4430-9495-97b561afbdda","kind":"command.answered","outcome":"answered","request_id":null,"seq":25,"v":1}', '41d6eb081a1d091d29776e3b3b1b503092cce153a6ff3cb2c07e51539145fc78', 'a4ad267db2dfc6c712d159e9540d4553741b244471716d6696ab1cee41feabbc');
INSERT INTO public.audit_event VALUES (1, 26, 'b3abf4a7-4e2e-4c4d-ac50-15fb01b34cde', 4102488003646633, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', 'xkfm7a7efa', 'pending', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488003646633,"cluster":"pve-prod","detail":{"approve_by_us":4102502403575051,"channel":"C0OPS","created_us":4102488003575051,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"run\",\"after\":null,\"before\":null,\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"run.team-defined\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s\",\"fr\":\"Votre \\u00e9quipe a d\\u00e9fini cette commande, et le bot ne peut pas pr\\u00e9voir son effet. Elle s''ex\\u00e9cute en root, et est interrompue apr\\u00e8s 90 s\"}}],\"hosts\":{\"pve02\":{\"fingerprint\":\"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU\",\"login\":\"root@127.0.0.1:29413\"}},\"line\":\"run restart pve02 watchdog-mux\",\"rests_on\":{\"command\":\"restart\",\"declaration\":\"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731\",\"has_check\":true,\"node\":\"pve02\"},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"systemctl\",\"restart\",\"watchdog-mux\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve02\\n\",\"key_commands\":[\"systemctl restart watchdog-mux\"],\"on\":\"pve02\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Restart a unit\",\"fr\":\"Restart a unit\"}},{\"argv\":[\"systemctl\",\"is-active\",\"watchdog-mux\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve02\\n\",\"key_commands\":[\"systemctl is-active watchdog-mux\"],\"on\":\"pve02\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Run the command''s check\",\"fr\":\"Lancer la v\\u00e9rification de la commande\"}}],\"undo\":{\"en\":\"The bot does not know how to undo this command\",\"fr\":\"Le bot ne sait pas annuler cette commande\"},\"v\":1,\"verb\":\"restart\",\"words\":{\"en\":\"Run restart watchdog-mux on pve02\",\"fr\":\"Lancer restart watchdog-mux sur pve02\"}}","plan_hash":"3ce2a4b0ba9ea35e66b28df150ee85991d05b68c3122112102a31b8399ad9517","reason":"","stamp":"432cae9c87155509f3c787c2d250370ed8161cfc93b8d11315112cc15a8db453","ticket":""},"event_id":"b3abf4a7-4e2e-4c4d-ac50-15fb01b34cde","kind":"request.created","outcome":"pending","request_id":"xkfm7a7efa","seq":26,"v":1}', 'a4ad267db2dfc6c712d159e9540d4553741b244471716d6696ab1cee41feabbc', 'bed74018569eca317035a7ed6c16083537bbc05833d53f07c7d2dba7f90d06e7');
INSERT INTO public.audit_event VALUES (1, 18, '643f78ba-3419-44b3-b8ae-bd81b1c3d8de', 4102488002532177, 'run.started', 'bot', 'pve-prod', 'run', 'aseh72d663', 'started', '{"action":"run","actor":"bot","at_us":4102488002532177,"cluster":"pve-prod","detail":{"argv":["systemctl","is-active","chrony"],"boot_id":"d83be8ef-65cc-49c7-8d56-968e7cf17bbe","fence":1,"guard_sha256":"5cd658278a8488c8c033f894f81fa63cec4486b322db2be6290d81e553cdabc4","node":"pve01","plan_hash":"f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c","stamp":"ac278ffbbd1905a1ce4ec50bc66f229c990ee35ab3d386ce5306d0a86bad4aed","started_us":4102488002532177,"step":1},"event_id":"643f78ba-3419-44b3-b8ae-bd81b1c3d8de","kind":"run.started","outcome":"started","request_id":"aseh72d663","seq":18,"v":1}', 'eb34ccca2ebda21d943e6822763c9ab0fda7ba7e4f080aca950ba4188e694a51', 'e0fb30c9109fdc4dbf6f2f0119eadd9309d1f86c2f28ab4ca5163d72a7142b28');
INSERT INTO public.audit_event VALUES (1, 22, '2e1661d0-4ac8-42da-8c9e-4e70044666a6', 4102488003097252, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', NULL, 'answered', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488003097252,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/3.1798595688.00000000000000000000000000000003","line":"run restart pve02 chrony","name":"alice","outputs":[{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve02","sha256":"e8a9dc11883b27b8a304cf6ce8ff95628e049409bbbf0aa1a1f71fa0c6d2da31","took_us":7474},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve02","sha256":"262293edfc28ffbfa371b6da4b4c3a5d711c7038c355989ca74545f5b4d85d7e","took_us":8000}],"said":"Request 4c595yayxz is awaiting approval: Run restart chrony on pve02. Needed: any full member but the requester","took_us":89395,"verb":"restart","via":"slack"},"event_id":"2e1661d0-4ac8-42da-8c9e-4e70044666a6","kind":"command.answered","outcome":"answered","request_id":null,"seq":22,"v":1}', '21755a7be69c1f51cb6e4015d2e30c9895a17fa6394f8e9640c3400479048b58', '85efd63c8dc07537ef93397410ca59a864c2fb813b87c7cfb9287cfa7ba2b40e');
INSERT INTO public.audit_event VALUES (1, 23, '6431080d-e4ba-4af3-a7ed-fedd8099797f', 4102488003108415, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', '4c595yayxz', 'pending', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488003108415,"cluster":"pve-prod","detail":{"approve_by_us":4102502403008706,"channel":"C0OPS","created_us":4102488003008706,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"run\",\"after\":null,\"before\":null,\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"run.team-defined\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s\",\"fr\":\"Votre \\u00e9quipe a d\\u00e9fini cette commande, et le bot ne peut pas pr\\u00e9voir son effet. Elle s''ex\\u00e9cute en root, et est interrompue apr\\u00e8s 90 s\"}}],\"hosts\":{\"pve02\":{\"fingerprint\":\"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU\",\"login\":\"root@127.0.0.1:29413\"}},\"line\":\"run restart pve02 chrony\",\"rests_on\":{\"command\":\"restart\",\"declaration\":\"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731\",\"has_check\":true,\"node\":\"pve02\"},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"systemctl\",\"restart\",\"chrony\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve02\\n\",\"key_commands\":[\"systemctl restart chrony\"],\"on\":\"pve02\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Restart a unit\",\"fr\":\"Restart a unit\"}},{\"argv\":[\"systemctl\",\"is-active\",\"chrony\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve02\\n\",\"key_commands\":[\"systemctl is-active chrony\"],\"on\":\"pve02\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":90,\"title\":{\"en\":\"Run the command''s check\",\"fr\":\"Lancer la v\\u00e9rification de la commande\"}}],\"undo\":{\"en\":\"The bot does not know how to undo this command\",\"fr\":\"Le bot ne sait pas annuler cette commande\"},\"v\":1,\"verb\":\"restart\",\"words\":{\"en\":\"Run restart chrony on pve02\",\"fr\":\"Lancer restart chrony sur pve02\"}}","plan_hash":"c9578cb195e06da0d6a2d46ee6c997c026c1ef8bce84844b67f8187b290ae965","reason":"","stamp":"7ed789b4b0e601c9cc1021cad5170a6084d4438e15d277b0ec5bf521228997e6","ticket":""},"event_id":"6431080d-e4ba-4af3-a7ed-fedd8099797f","kind":"request.created","outcome":"pending","request_id":"4c595yayxz","seq":23,"v":1}', '85efd63c8dc07537ef93397410ca59a864c2fb813b87c7cfb9287cfa7ba2b40e', '03ce1f47529f065833d05247319292cbcbdb8f9368d60e996647f18e85eb6659');
INSERT INTO public.audit_event VALUES (1, 24, '37f2280a-8545-4dfd-aebc-913a6d2329a2', 4102488003519330, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488003519330,"cluster":null,"detail":{"at_us":4102488003496406,"channel":"C0OPS","key":"command/4.1798595688.00000000000000000000000000000004","line":"run restart pve02 watchdog-mux","via":"slack"},"event_id":"37f2280a-8545-4dfd-aebc-913a6d2329a2","kind":"command.received","outcome":null,"request_id":null,"seq":24,"v":1}', '03ce1f47529f065833d05247319292cbcbdb8f9368d60e996647f18e85eb6659', '41d6eb081a1d091d29776e3b3b1b503092cce153a6ff3cb2c07e51539145fc78');
INSERT INTO public.audit_event VALUES (1, 27, 'fc4df29a-a1f4-429e-9ab0-5e254487a4eb', 4102488004181218, 'command.received', 'T0LOCAL/U0ALICE', NULL, NULL, NULL, NULL, '{"action":null,"actor":"T0LOCAL/U0ALICE","at_us":4102488004181218,"cluster":null,"detail":{"at_us":4102488004156500,"channel":"C0OPS","key":"command/5.1798595689.00000000000000000000000000000005","line":"run list-folder pve01 build","via":"slack"},"event_id":"fc4df29a-a1f4-429e-9ab0-5e254487a4eb","kind":"command.received","outcome":null,"request_id":null,"seq":27,"v":1}', 'bed74018569eca317035a7ed6c16083537bbc05833d53f07c7d2dba7f90d06e7', '84ba8b4db7f1cc21993c9de8a715ff4008e58930e204beb1adf3f5ef74da3f4a');
INSERT INTO public.audit_event VALUES (1, 28, '141ef6ff-f82a-42af-928e-0ffaf6402be1', 4102488004284304, 'command.answered', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', NULL, 'answered', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488004284304,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"command/5.1798595689.00000000000000000000000000000005","line":"run list-folder pve01 build","name":"alice","outputs":[{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"9ef3c6a84e00028130a988227dfa2a84941e6e294cc85cb31b638492e3c2bad7","took_us":3028},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"49d9f252963d39e1110cfd67b0bbfc9da06a38948f7f2d231613387a63d4c99d","took_us":5403}],"said":"Request z9syn4g64v is awaiting approval: Run list-folder build on pve01. Needed: any full member but the requester","took_us":122490,"verb":"list-folder","via":"slack"},"event_id":"141ef6ff-f82a-42af-928e-0ffaf6402be1","kind":"command.answered","outcome":"answered","request_id":null,"seq":28,"v":1}', '84ba8b4db7f1cc21993c9de8a715ff4008e58930e204beb1adf3f5ef74da3f4a', '88f6ba8690782e76e4933da3786b42b35cec971f4b38338c5ecc141adc4e34bb');
INSERT INTO public.audit_event VALUES (1, 29, '1a48e260-bbf3-465b-b36f-c3b0cd826ef9', 4102488004289003, 'request.created', 'T0LOCAL/U0ALICE', 'pve-prod', 'run', 'z9syn4g64v', 'pending', '{"action":"run","actor":"T0LOCAL/U0ALICE","at_us":4102488004289003,"cluster":"pve-prod","detail":{"approve_by_us":4102502404229776,"channel":"C0OPS","created_us":4102488004229776,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"T0LOCAL/U0ALICE","plan":"{\"action\":\"run\",\"after\":null,\"before\":null,\"cluster\":\"pve-prod\",\"confirm\":\"\",\"findings\":[{\"blocks\":false,\"code\":\"run.team-defined\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 60 s\",\"fr\":\"Votre \\u00e9quipe a d\\u00e9fini cette commande, et le bot ne peut pas pr\\u00e9voir son effet. Elle s''ex\\u00e9cute en root, et est interrompue apr\\u00e8s 60 s\"}},{\"blocks\":false,\"code\":\"run.no-check\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"The command has no check, so the result reports only its exit code\",\"fr\":\"La commande n''a pas de v\\u00e9rification\\u00a0: le r\\u00e9sultat n''indique que son code de sortie\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA\",\"login\":\"root@127.0.0.1:29411\"}},\"line\":\"run list-folder pve01 build\",\"rests_on\":{\"command\":\"list-folder\",\"declaration\":\"0c2d6df4522bfc868aa3a45f0060371315ce34b257207ecb5459eb4792134511\",\"has_check\":false,\"node\":\"pve01\"},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"sh\",\"-c\",\"ls /srv/scratch/\\\"$1\\\"\",\"build\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\n\",\"key_commands\":[\"sh -c ''ls /srv/scratch/\\\"$1\\\"'' build\"],\"on\":\"pve01\",\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}}],\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"List a folder, whose name the script never gets\",\"fr\":\"List a folder, whose name the script never gets\"}}],\"undo\":{\"en\":\"The bot does not know how to undo this command\",\"fr\":\"Le bot ne sait pas annuler cette commande\"},\"v\":1,\"verb\":\"list-folder\",\"words\":{\"en\":\"Run list-folder build on pve01\",\"fr\":\"Lancer list-folder build sur pve01\"}}","plan_hash":"84c7ac81376c39c5d5ee42d6deac5e82d73e819340d5fa1e3632b03da9571cd5","reason":"","stamp":"a5125c6699c066023c272da878b676e31360aaadbe6b6351d58cebb775d10197","ticket":""},"event_id":"1a48e260-bbf3-465b-b36f-c3b0cd826ef9","kind":"request.created","outcome":"pending","request_id":"z9syn4g64v","seq":29,"v":1}', '88f6ba8690782e76e4933da3786b42b35cec971f4b38338c5ecc141adc4e34bb', '035460c456d7bbdc204e3c14d6915f6b3dbe1640f60721a044e7a131d7e04fdb');
INSERT INTO public.audit_event VALUES (1, 30, 'd9f111b3-f540-4d30-87d4-3edaa27341ac', 4102488004914092, 'bot.stopped', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":4102488004914092,"cluster":null,"detail":{},"event_id":"d9f111b3-f540-4d30-87d4-3edaa27341ac","kind":"bot.stopped","outcome":null,"request_id":null,"seq":30,"v":1}', '035460c456d7bbdc204e3c14d6915f6b3dbe1640f60721a044e7a131d7e04fdb', 'cca20d0145c7a62b7ec44fa0f27b3a51ba4ad3391c787e6d801757840d6aaa97');
INSERT INTO public.audit_event VALUES (1, 31, 'af8e52b2-734c-4041-af2a-fbc5fe3a923f', 4102488004917169, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488004917169,"cluster":null,"detail":{"problem":null,"what":"verify"},"event_id":"af8e52b2-734c-4041-af2a-fbc5fe3a923f","kind":"audit.read","outcome":"answered","request_id":null,"seq":31,"v":1}', 'cca20d0145c7a62b7ec44fa0f27b3a51ba4ad3391c787e6d801757840d6aaa97', '4f34d55f66b632b96ef6a9842bf2b56ece58ee25e9a78b24bbd885c791d9c6ef');
INSERT INTO public.audit_event VALUES (1, 32, '2a326bb7-e61d-4844-83e9-ed431c25a36f', 4102488004939881, 'audit.read', 'os/root', NULL, NULL, NULL, 'answered', '{"action":null,"actor":"os/root","at_us":4102488004939881,"cluster":null,"detail":{"what":"list"},"event_id":"2a326bb7-e61d-4844-83e9-ed431c25a36f","kind":"audit.read","outcome":"answered","request_id":null,"seq":32,"v":1}', '4f34d55f66b632b96ef6a9842bf2b56ece58ee25e9a78b24bbd885c791d9c6ef', '317c8cf3a52032e3bbdf804a0129162ba4d6bec1011349456980849218fb0857');
INSERT INTO public.audit_head VALUES (1, 32, '317c8cf3a52032e3bbdf804a0129162ba4d6bec1011349456980849218fb0857', 4102488004939881);
INSERT INTO public.card VALUES ('4c595yayxz', 'U0CAROL', 'D0CAROL', '1798595688.000011', 1, 4102488003405307, NULL, 0);
INSERT INTO public.card VALUES ('4c595yayxz', 'C0OPS', 'C0OPS', '1798595688.000014', 1, 4102488003440828, 4102488063440821, 0);
INSERT INTO public.card VALUES ('4c595yayxz', 'U0BOB', 'D0BOB', '1798595688.000013', 1, 4102488003432815, NULL, 0);
INSERT INTO public.card VALUES ('xkfm7a7efa', 'U0BOB', 'D0BOB', '1798595688.000017', 1, 4102488003841378, NULL, 0);
INSERT INTO public.card VALUES ('xkfm7a7efa', 'U0CAROL', 'D0CAROL', '1798595688.000016', 1, 4102488003823729, NULL, 0);
INSERT INTO public.card VALUES ('xkfm7a7efa', 'C0OPS', 'C0OPS', '1798595688.000018', 1, 4102488003870950, 4102488063870943, 0);
INSERT INTO public.card VALUES ('aseh72d663', 'U0BOB', 'D0BOB', '1798595686.000005', 8, 4102488003984353, NULL, 0);
INSERT INTO public.card VALUES ('aseh72d663', 'C0OPS', 'C0OPS', '1798595686.000006', 8, 4102488003971857, NULL, 0);
INSERT INTO public.card VALUES ('aseh72d663', 'U0CAROL', 'D0CAROL', '1798595686.000004', 8, 4102488003971722, NULL, 0);
INSERT INTO public.card VALUES ('z9syn4g64v', 'C0OPS', 'C0OPS', '1798595689.000023', 1, 4102488004508128, 4102488064508121, 0);
INSERT INTO public.card VALUES ('z9syn4g64v', 'U0CAROL', 'D0CAROL', '1798595689.000024', 1, 4102488004523845, NULL, 0);
INSERT INTO public.card VALUES ('z9syn4g64v', 'U0BOB', 'D0BOB', '1798595689.000025', 1, 4102488004535771, NULL, 0);
INSERT INTO public.inbox VALUES (1, 'command/1.1798595685.00000000000000000000000000000001', '{"key": "command/1.1798595685.00000000000000000000000000000001", "line": "run restart pve01 chrony", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488000628525, "channel": "C0OPS", "reply_url": "http://127.0.0.1:45287/response/R0000000001", "id": 0, "act": null, "replaces": false, "shares": ""}
6a1d850d73a2f4b0a13220938fe26a723675ef38a3d59126ad3bca762d3c12d1', 4102488000628525, 4102488000731090, 4102488001124476, 'f2db336a371444918ccbcf9131a86b94');
INSERT INTO public.inbox VALUES (5, 'command/5.1798595689.00000000000000000000000000000005', '{"key": "command/5.1798595689.00000000000000000000000000000005", "line": "run list-folder pve01 build", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488004156500, "channel": "C0OPS", "reply_url": "http://127.0.0.1:45287/response/R0000000005", "id": 0, "act": null, "replaces": false, "shares": ""}
2742f44add9ebd9f6b2d383ff4ff690eb4c76a78a877c3f19a708f7506c0de9c', 4102488004156500, 4102488004181218, 4102488004283460, 'f2db336a371444918ccbcf9131a86b94');
INSERT INTO public.inbox VALUES (2, 'click/fe7be4dbfb0174e8e8e16a60bda115906ae3d11afdf2c83cd02c4f109df22af3', '{"key": "click/fe7be4dbfb0174e8e8e16a60bda115906ae3d11afdf2c83cd02c4f109df22af3", "line": "approve aseh72d663", "account": {"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}, "via": "slack", "at_us": 4102488001778657, "channel": "C0OPS", "reply_url": "http://127.0.0.1:45287/response/R0000000002", "id": 0, "act": {"deed": "approve", "request_id": "aseh72d663", "via": "button", "plan_hash": "f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c", "typed": "", "statement": "", "reason": ""}, "replaces": false, "shares": ""}
5741d237fbc1cba49378dd8c5be1164d2ed4a3c23df32372829160d2d435226f', 4102488001778657, 4102488001790650, 4102488001964707, 'f2db336a371444918ccbcf9131a86b94');
INSERT INTO public.inbox VALUES (3, 'command/3.1798595688.00000000000000000000000000000003', '{"key": "command/3.1798595688.00000000000000000000000000000003", "line": "run restart pve02 chrony", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488003001439, "channel": "C0OPS", "reply_url": "http://127.0.0.1:45287/response/R0000000003", "id": 0, "act": null, "replaces": false, "shares": ""}
fb1a7e100e6396970bcde00e829fd3de14f63be074e7017011a20f8bf4b38696', 4102488003001439, 4102488003008706, 4102488003096265, 'f2db336a371444918ccbcf9131a86b94');
INSERT INTO public.inbox VALUES (4, 'command/4.1798595688.00000000000000000000000000000004', '{"key": "command/4.1798595688.00000000000000000000000000000004", "line": "run restart pve02 watchdog-mux", "account": {"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}, "via": "slack", "at_us": 4102488003496406, "channel": "C0OPS", "reply_url": "http://127.0.0.1:45287/response/R0000000004", "id": 0, "act": null, "replaces": false, "shares": ""}
94219ddf24f957662f7c9e86c274cb5708a9846f66d6eaf8befb6909b2620891', 4102488003496406, 4102488003519330, 4102488003641168, 'f2db336a371444918ccbcf9131a86b94');
INSERT INTO public.outbox VALUES (3, 'response', 'http://127.0.0.1:45287/response/R0000000001 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request aseh72d663 is awaiting approval: Run restart chrony on pve01. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster run restart pve01 chrony", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request aseh72d663 is awaiting approval: Run restart chrony on pve01. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster run restart pve01 chrony", "emoji": false}]}]}', 4102488000628525, 0, 4102488001275465, 4102488001539933, NULL);
INSERT INTO public.outbox VALUES (5, 'message', 'C0OPS#aseh72d663/U0ALICE', '{"text": "\u2705 OK \u00b7 restart ran on pve01, and its check succeeded", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\u2705 OK \u00b7 restart ran on pve01, and its check succeeded", "emoji": false}}], "posted": {"channel": "C0OPS", "ts": "1798595688.000012"}}', 4102488002868140, 0, 4102488003135993, 4102488003422073, NULL);
INSERT INTO public.outbox VALUES (1, 'message', 'C0NEW', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38398205 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38398205 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000479271, 0, 4102488001275465, 4102488001516083, NULL);
INSERT INTO public.outbox VALUES (2, 'message', 'C0OPS', '{"text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38398205 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again.", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u26a0\ufe0f Warning \u00b7 The bot''s time is 38398205 min ahead of its host''s clock. Changes do not start early, but rollout windows and the policy''s hours close early by that much, and the times that the bot shows are ahead.\n\u2192 On the bot''s host, check the time with timedatectl. If it is wrong, correct it. If it is right, it was ahead earlier: stop the bot, run pve-cluster-bot db reset-clock, and start the bot again."}]}]}]}', 4102488000479320, 0, 4102488001275465, 4102488001516299, NULL);
INSERT INTO public.outbox VALUES (4, 'response', 'http://127.0.0.1:45287/response/R0000000002 C0OPS/U0BOB', '{"text": "\ud83d\udcac Votre d\u00e9cision est enregistr\u00e9e\naseh72d663", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Votre d\u00e9cision est enregistr\u00e9e", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "aseh72d663", "emoji": false}]}]}', 4102488001778657, 0, 4102488002011874, 4102488002124090, NULL);
INSERT INTO public.outbox VALUES (7, 'response', 'http://127.0.0.1:45287/response/R0000000003 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request 4c595yayxz is awaiting approval: Run restart chrony on pve02. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster run restart pve02 chrony", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request 4c595yayxz is awaiting approval: Run restart chrony on pve02. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster run restart pve02 chrony", "emoji": false}]}]}', 4102488003001439, 0, 4102488003135993, 4102488003209851, NULL);
INSERT INTO public.outbox VALUES (6, 'message', 'U0ALICE', '{"text": "\u2705 OK \u00b7 Request aseh72d663, Run restart chrony on pve01 \u2014 done. restart ran on pve01, and its check succeeded", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2705 OK \u00b7 Request aseh72d663, Run restart chrony on pve01 \u2014 done. restart ran on pve01, and its check succeeded"}]}]}]}', 4102488002887109, 0, 4102488003135993, 4102488003239697, NULL);
INSERT INTO public.outbox VALUES (8, 'response', 'http://127.0.0.1:45287/response/R0000000004 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request xkfm7a7efa is awaiting approval: Run restart watchdog-mux on pve02. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster run restart pve02 watchdog-mux", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request xkfm7a7efa is awaiting approval: Run restart watchdog-mux on pve02. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster run restart pve02 watchdog-mux", "emoji": false}]}]}', 4102488003496406, 0, 4102488003675177, 4102488003730947, NULL);
INSERT INTO public.outbox VALUES (9, 'response', 'http://127.0.0.1:45287/response/R0000000005 C0OPS/U0ALICE', '{"text": "\ud83d\udcac Request z9syn4g64v is awaiting approval: Run list-folder build on pve01. Needed: any full member but the requester\npve-prod \u00b7 /pve-cluster run list-folder pve01 build", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "\ud83d\udcac Request z9syn4g64v is awaiting approval: Run list-folder build on pve01. Needed: any full member but the requester", "emoji": false}}, {"type": "context", "elements": [{"type": "plain_text", "text": "pve-prod \u00b7 /pve-cluster run list-folder pve01 build", "emoji": false}]}]}', 4102488004156500, 0, 4102488004312024, 4102488004388938, NULL);
INSERT INTO public.request VALUES ('aseh72d663', 'succeeded', 8, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"run","after":null,"before":null,"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"run.team-defined","fix":null,"level":"warning","text":{"en":"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s","fr":"Votre \u00e9quipe a d\u00e9fini cette commande, et le bot ne peut pas pr\u00e9voir son effet. Elle s''ex\u00e9cute en root, et est interrompue apr\u00e8s 90 s"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"run restart pve01 chrony","rests_on":{"command":"restart","declaration":"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731","has_check":true,"node":"pve01"},"risk":"destructive","statement":null,"steps":[{"argv":["systemctl","restart","chrony"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\n","key_commands":["systemctl restart chrony"],"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Restart a unit","fr":"Restart a unit"}},{"argv":["systemctl","is-active","chrony"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\n","key_commands":["systemctl is-active chrony"],"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Run the command''s check","fr":"Lancer la v\u00e9rification de la commande"}}],"undo":{"en":"The bot does not know how to undo this command","fr":"Le bot ne sait pas annuler cette commande"},"v":1,"verb":"restart","words":{"en":"Run restart chrony on pve01","fr":"Lancer restart chrony sur pve01"}}', 'f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488000914062, 4102502400914062, 4102488001790650, 4102488001790650, 4102488901790650, 4102488002789270, 1, 'vm:14736:617470', '', false, '', '', '{"en": "restart ran on pve01, and its check succeeded", "fr": "restart s''est ex\u00e9cut\u00e9e sur pve01, et sa v\u00e9rification a r\u00e9ussi"}', NULL, 0, NULL, '', 0);
INSERT INTO public.request VALUES ('4c595yayxz', 'pending', 1, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"run","after":null,"before":null,"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"run.team-defined","fix":null,"level":"warning","text":{"en":"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s","fr":"Votre \u00e9quipe a d\u00e9fini cette commande, et le bot ne peut pas pr\u00e9voir son effet. Elle s''ex\u00e9cute en root, et est interrompue apr\u00e8s 90 s"}}],"hosts":{"pve02":{"fingerprint":"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU","login":"root@127.0.0.1:29413"}},"line":"run restart pve02 chrony","rests_on":{"command":"restart","declaration":"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731","has_check":true,"node":"pve02"},"risk":"destructive","statement":null,"steps":[{"argv":["systemctl","restart","chrony"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve02\n","key_commands":["systemctl restart chrony"],"on":"pve02","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Restart a unit","fr":"Restart a unit"}},{"argv":["systemctl","is-active","chrony"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve02\n","key_commands":["systemctl is-active chrony"],"on":"pve02","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Run the command''s check","fr":"Lancer la v\u00e9rification de la commande"}}],"undo":{"en":"The bot does not know how to undo this command","fr":"Le bot ne sait pas annuler cette commande"},"v":1,"verb":"restart","words":{"en":"Run restart chrony on pve02","fr":"Lancer restart chrony sur pve02"}}', 'c9578cb195e06da0d6a2d46ee6c997c026c1ef8bce84844b67f8187b290ae965', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488003008706, 4102502403008706, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495203008706, '', 0);
INSERT INTO public.request VALUES ('xkfm7a7efa', 'pending', 1, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"run","after":null,"before":null,"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"run.team-defined","fix":null,"level":"warning","text":{"en":"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 90 s","fr":"Votre \u00e9quipe a d\u00e9fini cette commande, et le bot ne peut pas pr\u00e9voir son effet. Elle s''ex\u00e9cute en root, et est interrompue apr\u00e8s 90 s"}}],"hosts":{"pve02":{"fingerprint":"SHA256:gIWMv203a0PMpSx6iqpmaYRsUGt/JU2bhpAJ6DnHVqU","login":"root@127.0.0.1:29413"}},"line":"run restart pve02 watchdog-mux","rests_on":{"command":"restart","declaration":"43c7c6941f15248c22ea3cd703e1599625a734d594a0d3263b83e8b44d167731","has_check":true,"node":"pve02"},"risk":"destructive","statement":null,"steps":[{"argv":["systemctl","restart","watchdog-mux"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve02\n","key_commands":["systemctl restart watchdog-mux"],"on":"pve02","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Restart a unit","fr":"Restart a unit"}},{"argv":["systemctl","is-active","watchdog-mux"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve02\n","key_commands":["systemctl is-active watchdog-mux"],"on":"pve02","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":90,"title":{"en":"Run the command''s check","fr":"Lancer la v\u00e9rification de la commande"}}],"undo":{"en":"The bot does not know how to undo this command","fr":"Le bot ne sait pas annuler cette commande"},"v":1,"verb":"restart","words":{"en":"Run restart watchdog-mux on pve02","fr":"Lancer restart watchdog-mux sur pve02"}}', '3ce2a4b0ba9ea35e66b28df150ee85991d05b68c3122112102a31b8399ad9517', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488003575051, 4102502403575051, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495203575051, '', 0);
INSERT INTO public.request VALUES ('z9syn4g64v', 'pending', 1, 'pve-prod', '{"team": "T0LOCAL", "user": "U0ALICE", "enterprise": ""}', 'T0LOCAL/U0ALICE', 'alice', 'C0OPS', '{"action":"run","after":null,"before":null,"cluster":"pve-prod","confirm":"","findings":[{"blocks":false,"code":"run.team-defined","fix":null,"level":"warning","text":{"en":"Your team defined this command, and the bot cannot predict its effect. It runs as root, and is killed after 60 s","fr":"Votre \u00e9quipe a d\u00e9fini cette commande, et le bot ne peut pas pr\u00e9voir son effet. Elle s''ex\u00e9cute en root, et est interrompue apr\u00e8s 60 s"}},{"blocks":false,"code":"run.no-check","fix":null,"level":"note","text":{"en":"The command has no check, so the result reports only its exit code","fr":"La commande n''a pas de v\u00e9rification\u00a0: le r\u00e9sultat n''indique que son code de sortie"}}],"hosts":{"pve01":{"fingerprint":"SHA256:W6ostaT31gAwgAyPskhv2GrDocnzEiX743qe3XpDKyA","login":"root@127.0.0.1:29411"}},"line":"run list-folder pve01 build","rests_on":{"command":"list-folder","declaration":"0c2d6df4522bfc868aa3a45f0060371315ce34b257207ecb5459eb4792134511","has_check":false,"node":"pve01"},"risk":"destructive","statement":null,"steps":[{"argv":["sh","-c","ls /srv/scratch/\"$1\"","build"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\n","key_commands":["sh -c ''ls /srv/scratch/\"$1\"'' build"],"on":"pve01","preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}}],"secret":"","timeout_s":60,"title":{"en":"List a folder, whose name the script never gets","fr":"List a folder, whose name the script never gets"}}],"undo":{"en":"The bot does not know how to undo this command","fr":"Le bot ne sait pas annuler cette commande"},"v":1,"verb":"list-folder","words":{"en":"Run list-folder build on pve01","fr":"Lancer list-folder build sur pve01"}}', '84c7ac81376c39c5d5ee42d6deac5e82d73e819340d5fa1e3632b03da9571cd5', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 4102488004229776, 4102502404229776, NULL, NULL, NULL, NULL, 0, '', '', false, '', '', NULL, NULL, 0, 4102495204229776, '', 0);
INSERT INTO public.request_step VALUES ('aseh72d663', 0, 'done', 1, 'd83be8ef-65cc-49c7-8d56-968e7cf17bbe', 0, '', 4102488002248498, 4102488002444747);
INSERT INTO public.request_step VALUES ('aseh72d663', 1, 'done', 1, 'd83be8ef-65cc-49c7-8d56-968e7cf17bbe', 0, 'active
', 4102488002532177, 4102488002739405);
INSERT INTO public.request_step VALUES ('4c595yayxz', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('4c595yayxz', 1, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('xkfm7a7efa', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('xkfm7a7efa', 1, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_step VALUES ('z9syn4g64v', 0, 'todo', 0, '', NULL, '', NULL, NULL);
INSERT INTO public.request_vote VALUES ('aseh72d663', 'T0LOCAL/U0BOB', 0, 'approve', '{"team": "T0LOCAL", "user": "U0BOB", "enterprise": ""}', 'bob', 'f8effea54b49cb9a1ab4aee13ab3e9a8e17b604dc084c17906efc27df1928c3c', 4102488001790650, 'button', '', '', '[]');
INSERT INTO public.sight VALUES ('pve-prod', 4102488000588178, 0, '{"at_us": 4102488000588178, "verdicts": {"status": {"level": "bad", "text": {"en": "pve04 is powered off, according to its BMC (as of 2100-01-01 12:00:00 UTC)", "fr": "pve04 est hors tension, d''apr\u00e8s son BMC (relev\u00e9\u00a0: 2100-01-01 12:00:00 UTC)", "values": {}, "is_literal": true, "code": "node.offline"}, "summary": {"en": "pve-prod has quorum: 4 of 5 votes. Tolerates 1 more failure", "fr": "pve-prod a le quorum\u00a0: 4 voix sur 5. Tol\u00e8re encore 1 panne", "values": {}, "is_literal": true, "code": ""}}, "links status": {"level": "bad", "text": {"en": "6 of 12 connections are down", "fr": "6 connexions sur 12 sont coup\u00e9es", "values": {}, "is_literal": true, "code": ""}, "summary": null}, "certs status": {"level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "summary": {"en": "Certificates read on 3 nodes", "fr": "Certificats lus sur 3 n\u0153uds", "values": {}, "is_literal": true, "code": ""}}}, "troubles": [{"about": "off pve04", "level": "bad", "text": {"en": "pve04 is powered off, according to its BMC", "fr": "pve04 est hors tension, d''apr\u00e8s son BMC", "values": {}, "is_literal": true, "code": "node.offline"}, "fix": {"en": "To start it: /pve-cluster power on pve04. For its guests: /pve-cluster impact pve04", "fr": "Pour le d\u00e9marrer\u00a0: /pve-cluster power on pve04. Pour ses invit\u00e9s\u00a0: /pve-cluster impact pve04", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "power on pve04", "subject": {"nodes": ["pve04"], "guests": [], "storage": "", "link": null}, "faults": []}, {"about": "ends pve02 pveproxy-ssl.pem", "level": "bad", "text": {"en": "pve02: pveproxy-ssl.pem expires in 11 days", "fr": "pve02\u00a0: pveproxy-ssl.pem expire dans 11 jours", "values": {}, "is_literal": true, "code": "cert.expiring"}, "fix": {"en": "Renew it with its issuer: pvecm never touches pveproxy-ssl.pem. To use ACME: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "fr": "Renouvelez-le aupr\u00e8s de son \u00e9metteur\u00a0: pvecm ne modifie jamais pveproxy-ssl.pem. Pour utiliser ACME\u00a0: /pve-cluster certs acme domain DOMAIN\u2026 --node pve02", "values": {}, "is_literal": true, "code": ""}, "by": "certs status", "command": "", "subject": {"nodes": ["pve02"], "guests": [], "storage": "", "link": null}, "faults": []}], "mute": ["pve04"], "unchecked": ["files pve04", "congested", "metadata pve04", "metadata-full pve04", "thin-pool pve04", "zfs-errors pve04", "twice", "misplaced", "quorum pve04", "links pve04", "certificates pve04", "time-sync pve04", "bond pve04", "container-volumes pve04", "hardware pve04", "damage pve04", "multipath pve04", "unclean-restart pve04", "pmxcfs pve04", "daemons pve04", "metrics pve04", "disk pve04", "inodes pve04", "hung pve04", "units pve04", "host-keys pve04", "drained pve04", "storage pve04", "pools pve04", "guests pve04", "down-guests pve04", "tasks pve04", "locks pve04", "ha-migrations pve04", "replication pve04", "ceph", "osds", "proxmox-packages pve04", "packages pve04"], "ceph_restart_effects": {}, "unchecked_guests": []}', '{"judged_us": 4102488000588178, "suspected": {"off pve04": 4102488000588178, "ends pve02 pveproxy-ssl.pem": 4102488000588178}, "missed": [], "meant": [], "incidents": []}');
SELECT pg_catalog.setval('public.inbox_id_seq', 5, true);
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
CREATE UNIQUE INDEX uq_request_active_cluster ON public.request USING btree (cluster) WHERE ((state)::text = 'active'::text);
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
