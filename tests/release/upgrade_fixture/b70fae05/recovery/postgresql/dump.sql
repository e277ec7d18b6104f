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
CREATE TYPE public.procrastinate_lock_mode AS ENUM (
    'ordered',
    'mutex'
);
CREATE TYPE public.procrastinate_job_to_defer_v2 AS (
	queue_name character varying,
	task_name character varying,
	priority integer,
	lock text,
	queueing_lock text,
	args jsonb,
	scheduled_at timestamp with time zone,
	lock_mode public.procrastinate_lock_mode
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
CREATE FUNCTION public.procrastinate_defer_jobs_v2(jobs public.procrastinate_job_to_defer_v2[]) RETURNS bigint[]
    LANGUAGE plpgsql
    AS $$
DECLARE
    job_ids bigint[];
BEGIN
    WITH inserted_jobs AS (
        INSERT INTO procrastinate_jobs (queue_name, task_name, priority, lock, lock_mode, queueing_lock, args, scheduled_at)
        SELECT (job).queue_name,
               (job).task_name,
               (job).priority,
               (job).lock,
               COALESCE((job).lock_mode, 'ordered'),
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
CREATE FUNCTION public.procrastinate_defer_periodic_job_v3(_queue_name character varying, _lock character varying, _lock_mode public.procrastinate_lock_mode, _queueing_lock character varying, _task_name character varying, _priority integer, _periodic_id character varying, _defer_timestamp bigint, _args jsonb) RETURNS bigint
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
                SELECT unnest(procrastinate_defer_jobs_v2(
                    ARRAY[
                        ROW(
                            _queue_name,
                            _task_name,
                            _priority,
                            _lock,
                            _queueing_lock,
                            _args,
                            NULL::timestamptz,
                            COALESCE(_lock_mode, 'ordered')
                        )
                    ]::procrastinate_job_to_defer_v2[]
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
    lock_mode public.procrastinate_lock_mode DEFAULT 'ordered'::public.procrastinate_lock_mode NOT NULL,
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
                -- reject the job if its lock has earlier or higher priority jobs.
                -- Jobs without a lock are accepted before the subquery is considered:
                -- keeping "jobs.lock IS NOT NULL" inside the subquery lets Postgres
                -- plan a nested loop that scans every other job for each NULL-lock job.
                (
                    jobs.lock IS NULL
                    OR NOT EXISTS (
                        SELECT 1
                            FROM procrastinate_jobs AS other_jobs
                            WHERE
                                other_jobs.lock = jobs.lock
                                AND (
                                    -- job with same lock is already running
                                    other_jobs.status = 'doing'
                                    OR
                                    -- job with same lock is waiting and has higher priority (or same priority but was queued first).
                                    -- A waiting 'mutex' job only counts once it is due, so a job scheduled for later steps
                                    -- aside; an 'ordered' job always counts, which keeps the jobs sharing its lock in order.
                                    -- Workers fetching as a 'mutex' job becomes due can disagree on this, as now() differs
                                    -- per transaction, and pick two jobs sharing a lock: procrastinate_jobs_lock_idx_v1
                                    -- then refuses the second one, which the caller treats as finding no job.
                                    (
                                        other_jobs.status = 'todo'
                                        AND (
                                            other_jobs.lock_mode = 'ordered'
                                            OR other_jobs.scheduled_at IS NULL
                                            OR other_jobs.scheduled_at <= now()
                                        )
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
        BEGIN
            UPDATE procrastinate_jobs
            SET status = 'todo'::procrastinate_job_status,
                attempts = attempts + 1,
                scheduled_at = retry_at,
                priority = COALESCE(new_priority, priority),
                queue_name = COALESCE(new_queue_name, queue_name),
                lock = COALESCE(new_lock, lock)
            WHERE id = job_id AND status IN ('doing', 'failed')
            RETURNING id INTO _job_id;
        EXCEPTION WHEN unique_violation THEN
            -- Another job with the same queueing lock is already waiting in "todo",
            -- and it will do the same work. A "doing" job that cannot be retried
            -- is closed as failed, otherwise it would keep its lock forever.
            -- A "failed" job holds no lock, so the error is raised as before.
            IF _current_status IS DISTINCT FROM 'doing' THEN
                RAISE;
            END IF;
            UPDATE procrastinate_jobs
            SET status = 'failed'::procrastinate_job_status,
                attempts = attempts + 1
            WHERE id = job_id AND status = 'doing'
            RETURNING id INTO _job_id;
        END;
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
    is_shared boolean DEFAULT false NOT NULL,
    next_steps text,
    overtaken_by character varying(20) DEFAULT ''::character varying NOT NULL,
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
INSERT INTO public.alembic_version VALUES ('0021');
INSERT INTO public.audit_blob VALUES ('64ed0c3565114d30356c1833b8c5ec946176bd788c0960b5f7b9bd46c6544f1e', 'r5', 0, '\xc2e9d79033dc88f7a93bb15aafc2b73c', '\x', NULL);
INSERT INTO public.audit_blob VALUES ('74beb5a45b39285c4cb3c178c07cbc2e4cd2a4a811472c06fe8b4f2a74a805ad', 'r5', 33, '\x1aabefa069f0ad7f867b20bf3e9b0078', '\x54686520424d43207265706f7274732074686174207076653032206973206f6666', NULL);
INSERT INTO public.audit_blob VALUES ('1b453a60fcf8bbdc3ed7d86a0daf453d8c3f64ff411973759f45c4caee18455e', 'r5', 0, '\xc35e2208551570d2fd732dd6cec44a8e', '\x', NULL);
INSERT INTO public.audit_blob VALUES ('417c42f10dd9db082f8ff79fdd176aca9c55385494e36472b5049baccbb15d47', 'r5', 38, '\x58f43d6de0b77744de52a32b062c93ed', '\x7076652d636c75737465722d626f743a206775657374203230302069732072756e6e696e670a', NULL);
INSERT INTO public.audit_blob VALUES ('01e06b9362b99705a5bf56f17f7963cf52579752a774cd6384c5a4ed8de9bf2c', 'r5', 0, '\x4c58477aad945fa3102b5a90e22f4c78', '\x', NULL);
INSERT INTO public.audit_event VALUES (1, 1, '91fc88b7-8689-4828-ab23-c896cbc0a5c8', 1800014400000000, 'ledger.started', 'bot', NULL, NULL, NULL, NULL, '{"action":null,"actor":"bot","at_us":1800014400000000,"cluster":null,"detail":{"deployment":"b0a4dda4-0e6a-4a36-b8c9-760e0edc34b5","schema":"0021"},"event_id":"91fc88b7-8689-4828-ab23-c896cbc0a5c8","kind":"ledger.started","outcome":null,"request_id":null,"seq":1,"v":1}', '0000000000000000000000000000000000000000000000000000000000000000', '0008f92b1afa1768b059fa7728c2f3b143b6a9972e71839b6f89abc5cca20f3b');
INSERT INTO public.audit_event VALUES (1, 2, '4b10faa3-c0e8-4c81-87ea-b209439cc979', 1800014640000000, 'incident.began', 'bot', 'pve-prod', NULL, NULL, 'bad', '{"action":null,"actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"about":["off pve02","margin"],"began_us":1800014640000000,"guests":[],"seen":"pve02 is powered off, according to its BMC; One more failure would lose quorum","seen_text":{"en":"pve02 is powered off, according to its BMC; One more failure would lose quorum","fr":"pve02 est hors tension, d''apr\u00e8s son BMC; Une panne de plus ferait perdre le quorum"}},"event_id":"4b10faa3-c0e8-4c81-87ea-b209439cc979","kind":"incident.began","outcome":"bad","request_id":null,"seq":2,"v":1}', '0008f92b1afa1768b059fa7728c2f3b143b6a9972e71839b6f89abc5cca20f3b', '917089a1cfdc80e53b77879a9b39afaa266b1b089a65042357a6517cedb4662c');
INSERT INTO public.audit_event VALUES (1, 3, 'b7ef683c-4338-45c6-9ba1-f9485f5d0b98', 1800014640000000, 'command.answered', 'T1/UALICE', 'pve-prod', 'recover', NULL, 'answered', '{"action":"recover","actor":"T1/UALICE","at_us":1800014640000000,"cluster":"pve-prod","detail":{"channel":"C0OPS","key":"r4","line":"recover pve02","name":"alice","outputs":[{"argv":["corosync-quorumtool","-siH"],"bytes":547,"exit":0,"node":"pve01","sha256":"c9120ae3c0dabb7392c5d8d300bf0e7733598eeed476d52d371d62905b0ced6e","took_us":0},{"argv":["corosync-quorumtool","-siH"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["corosync-quorumtool","-siH"],"bytes":547,"exit":0,"node":"pve03","sha256":"b69d8f01985a0bd2b2c285094b46744aaac54800247708e7e0be775cc1db5ee0","took_us":0},{"argv":["corosync-quorumtool","-siH"],"bytes":547,"exit":0,"node":"pve04","sha256":"98f22661230c3853c11b59a6d157de6b923c2133f11cc6a44138c3fe6e83da94","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve01","sha256":"3f8ab257336d4340fe8ecccc1add67f7d477399939fa4499b6f8e8259477a2c8","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve03","sha256":"99db20d95bf761e5224ddb9d54e7021761f5823beb66297da90440c720d3924c","took_us":0},{"argv":["cat","/etc/pve/.members"],"bytes":353,"exit":0,"node":"pve04","sha256":"fbd7d1166577b07efa851d0b44d4c6a91f252399263a2d88d96cf5ff20918d94","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":784,"exit":0,"node":"pve01","sha256":"2691f9575ac557f0cc6eb97f33506697e9d1f0109465b8c883863e85626dbad5","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":784,"exit":0,"node":"pve03","sha256":"2691f9575ac557f0cc6eb97f33506697e9d1f0109465b8c883863e85626dbad5","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":784,"exit":0,"node":"pve04","sha256":"2691f9575ac557f0cc6eb97f33506697e9d1f0109465b8c883863e85626dbad5","took_us":0},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":873,"exit":0,"node":"pve01","sha256":"a65868854423771a73e50c2f64ba15cda05c212cdad2c36773f2f537fbc4891b","took_us":0},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":873,"exit":0,"node":"pve03","sha256":"2074b548589dbf88e87d754853bfc358bc27894b1be22cd0f213ee67257b1250","took_us":0},{"argv":["head","-v","-c","900000","/proc/sys/kernel/hostname","/etc/corosync/corosync.conf"],"bytes":873,"exit":0,"node":"pve04","sha256":"5c5426d9b1052e185ced324f47aefdaf6052362dbe2daedb42086a8e4a715199","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve01","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve03","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":0},{"argv":["find","/etc/pve/nodes","-maxdepth","0","-perm","-u=w","-writable"],"bytes":15,"exit":0,"node":"pve04","sha256":"65285dad7172df40bd1d98853ea9e61010c1185e24373f02adf6b43806d5629e","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve01","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve03","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":0},{"argv":["cat","/etc/pve/ha/manager_status"],"bytes":59,"exit":1,"node":"pve04","sha256":"7fc7c515c25d570131ff354bb6f97ab32634e4e07ad0a2d251bd93eaf8870e29","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve01","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve03","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":0},{"argv":["dpkg-query","--status","pve-ha-manager"],"bytes":120,"exit":0,"node":"pve04","sha256":"498dd444d99d632a9136ee42fa95a82a548cdccc3eba8c720946cb2ffffc2ade","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":492,"exit":0,"node":"pve01","sha256":"69488681c3e9a19245f868d43101fd2c83886e3092df3dbd8b0f2efa80ffd7e6","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":492,"exit":0,"node":"pve03","sha256":"69488681c3e9a19245f868d43101fd2c83886e3092df3dbd8b0f2efa80ffd7e6","took_us":0},{"argv":["grep","-r","--include=lrm_status",".","/etc/pve/nodes"],"bytes":492,"exit":0,"node":"pve04","sha256":"69488681c3e9a19245f868d43101fd2c83886e3092df3dbd8b0f2efa80ffd7e6","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve01","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve03","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":0},{"argv":["cat","/etc/pve/ha/resources.cfg"],"bytes":58,"exit":1,"node":"pve04","sha256":"ba8bd6da097b8683dccc555c508728b38c63beef021ed5831a745452b17dc653","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve01","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve03","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/ha/rules.cfg","/etc/pve/ha/groups.cfg"],"bytes":163,"exit":1,"node":"pve04","sha256":"a685b87b15060055d1e5506117463e6567b2a5d1b45249dc35770afc983c70b0","took_us":0},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve01","sha256":"d509aac40d6bbbbd901389bb54e2110d9862ffab5fbed24c80273786d83635c5","took_us":0},{"argv":["date","+%s.%N"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve03","sha256":"d509aac40d6bbbbd901389bb54e2110d9862ffab5fbed24c80273786d83635c5","took_us":0},{"argv":["date","+%s.%N"],"bytes":21,"exit":0,"node":"pve04","sha256":"d509aac40d6bbbbd901389bb54e2110d9862ffab5fbed24c80273786d83635c5","took_us":0},{"argv":["journalctl","--unit=pve-cluster","--no-pager","--quiet","--output=json","--output-fields=MESSAGE","--lines=100"],"bytes":94,"exit":0,"node":"pve01","sha256":"61f81c5f4d8e925437033bd464e01d1f05a932ca1995478ac25779225506a87e","took_us":0},{"argv":["journalctl","--unit=pve-cluster","--no-pager","--quiet","--output=json","--output-fields=MESSAGE","--lines=100"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["journalctl","--unit=pve-cluster","--no-pager","--quiet","--output=json","--output-fields=MESSAGE","--lines=100"],"bytes":94,"exit":0,"node":"pve03","sha256":"61f81c5f4d8e925437033bd464e01d1f05a932ca1995478ac25779225506a87e","took_us":0},{"argv":["journalctl","--unit=pve-cluster","--no-pager","--quiet","--output=json","--output-fields=MESSAGE","--lines=100"],"bytes":94,"exit":0,"node":"pve04","sha256":"61f81c5f4d8e925437033bd464e01d1f05a932ca1995478ac25779225506a87e","took_us":0},{"argv":["cat","/etc/pve/storage.cfg"],"bytes":296,"exit":0,"node":"pve01","sha256":"4803297d7cdb4897b783888d8064ebc5d27387e7cbe5626d85b20c51a4e8a33c","took_us":0},{"argv":["cat","/etc/pve/storage.cfg"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/storage.cfg"],"bytes":296,"exit":0,"node":"pve03","sha256":"4803297d7cdb4897b783888d8064ebc5d27387e7cbe5626d85b20c51a4e8a33c","took_us":0},{"argv":["cat","/etc/pve/storage.cfg"],"bytes":296,"exit":0,"node":"pve04","sha256":"4803297d7cdb4897b783888d8064ebc5d27387e7cbe5626d85b20c51a4e8a33c","took_us":0},{"argv":["cat","/etc/pve/replication.cfg"],"bytes":42,"exit":0,"node":"pve01","sha256":"1c197c833d789af7459743fda59aa89f85efdca7e262d701a146ccae4b9db118","took_us":0},{"argv":["cat","/etc/pve/replication.cfg"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["cat","/etc/pve/replication.cfg"],"bytes":42,"exit":0,"node":"pve03","sha256":"1c197c833d789af7459743fda59aa89f85efdca7e262d701a146ccae4b9db118","took_us":0},{"argv":["cat","/etc/pve/replication.cfg"],"bytes":42,"exit":0,"node":"pve04","sha256":"1c197c833d789af7459743fda59aa89f85efdca7e262d701a146ccae4b9db118","took_us":0},{"argv":["ip","-j","addr"],"bytes":745,"exit":0,"node":"pve01","sha256":"0dc2aadd96d1fce4e6d9020b287d84df74e6e1b24dff3c91bea06f748c331ba0","took_us":0},{"argv":["ip","-j","addr"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["ip","-j","addr"],"bytes":745,"exit":0,"node":"pve03","sha256":"7a01e361c19d5634e14eea2c74573d62d4de9859b6bb6c16d6f57116e9e53115","took_us":0},{"argv":["ip","-j","addr"],"bytes":745,"exit":0,"node":"pve04","sha256":"007bf73068ab46084136604791c3313dfa2fc86f5c8099bbff38c040095c55a6","took_us":0},{"argv":["sh","-c","[script ceph-status sha256:0b556e9cd5727e4baaf8efb692b7011822add4567190749b8e18fd16a9739cae]","ceph-status"],"bytes":0,"exit":0,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","[script ceph-status sha256:0b556e9cd5727e4baaf8efb692b7011822add4567190749b8e18fd16a9739cae]","ceph-status"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["sh","-c","[script ceph-status sha256:0b556e9cd5727e4baaf8efb692b7011822add4567190749b8e18fd16a9739cae]","ceph-status"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","[script ceph-status sha256:0b556e9cd5727e4baaf8efb692b7011822add4567190749b8e18fd16a9739cae]","ceph-status"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-ah","^UPID:","/var/log/pve/tasks/active","/var/log/pve/tasks/index.1","/var/log/pve/tasks/index"],"bytes":201,"exit":2,"node":"pve01","sha256":"4d259344c9225374cf69e3bc6efbe46944d63180ce3792b29dd002f46eeb0853","took_us":0},{"argv":["grep","-ah","^UPID:","/var/log/pve/tasks/active","/var/log/pve/tasks/index.1","/var/log/pve/tasks/index"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["grep","-ah","^UPID:","/var/log/pve/tasks/active","/var/log/pve/tasks/index.1","/var/log/pve/tasks/index"],"bytes":201,"exit":2,"node":"pve03","sha256":"65bc508b37a271d5395cbe23dd323c35bbacd6f66966d7d419f206f77270fd44","took_us":0},{"argv":["grep","-ah","^UPID:","/var/log/pve/tasks/active","/var/log/pve/tasks/index.1","/var/log/pve/tasks/index"],"bytes":201,"exit":2,"node":"pve04","sha256":"edd0f4368cf647562cfae2c955cdeff3674aeac955b2762732020047a715d78a","took_us":0},{"argv":["systemctl","show","--property=Id,LoadState,ActiveState,Result,ExecMainStatus,Job","pvestatd.service","pvedaemon.service","pveproxy.service","pvescheduler.service","pve-ha-crm.service","pve-ha-lrm.service","watchdog-mux.service"],"bytes":635,"exit":0,"node":"pve01","sha256":"e9321f067f5a0bb403d33430f9d8659eba131d4fb128778e171e4fc066fca8e9","took_us":0},{"argv":["systemctl","show","--property=Id,LoadState,ActiveState,Result,ExecMainStatus,Job","pvestatd.service","pvedaemon.service","pveproxy.service","pvescheduler.service","pve-ha-crm.service","pve-ha-lrm.service","watchdog-mux.service"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["systemctl","show","--property=Id,LoadState,ActiveState,Result,ExecMainStatus,Job","pvestatd.service","pvedaemon.service","pveproxy.service","pvescheduler.service","pve-ha-crm.service","pve-ha-lrm.service","watchdog-mux.service"],"bytes":635,"exit":0,"node":"pve03","sha256":"e9321f067f5a0bb403d33430f9d8659eba131d4fb128778e171e4fc066fca8e9","took_us":0},{"argv":["systemctl","show","--property=Id,LoadState,ActiveState,Result,ExecMainStatus,Job","pvestatd.service","pvedaemon.service","pveproxy.service","pvescheduler.service","pve-ha-crm.service","pve-ha-lrm.service","watchdog-mux.service"],"bytes":635,"exit":0,"node":"pve04","sha256":"e9321f067f5a0bb403d33430f9d8659eba131d4fb128778e171e4fc066fca8e9","took_us":0},{"argv":["df","-P","/"],"bytes":135,"exit":0,"node":"pve01","sha256":"44dd20976c364c5fcf9ecfb62c1796366d6ed48c31b99c9f9a1a312fd5dcbe52","took_us":0},{"argv":["df","-P","/"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["df","-P","/"],"bytes":135,"exit":0,"node":"pve03","sha256":"44dd20976c364c5fcf9ecfb62c1796366d6ed48c31b99c9f9a1a312fd5dcbe52","took_us":0},{"argv":["df","-P","/"],"bytes":135,"exit":0,"node":"pve04","sha256":"44dd20976c364c5fcf9ecfb62c1796366d6ed48c31b99c9f9a1a312fd5dcbe52","took_us":0},{"argv":["sh","-c","[script root-inodes sha256:c5c7fe142418b08f69656a85131f8ccee954d11448bedba3eff389fb0139b5b1]","root-inodes"],"bytes":32,"exit":0,"node":"pve01","sha256":"3a4587da797285fd24f96df23a6c2dcd7cf20dd917dca2fb3f474cc21c8ac872","took_us":0},{"argv":["sh","-c","[script root-inodes sha256:c5c7fe142418b08f69656a85131f8ccee954d11448bedba3eff389fb0139b5b1]","root-inodes"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["sh","-c","[script root-inodes sha256:c5c7fe142418b08f69656a85131f8ccee954d11448bedba3eff389fb0139b5b1]","root-inodes"],"bytes":32,"exit":0,"node":"pve03","sha256":"3a4587da797285fd24f96df23a6c2dcd7cf20dd917dca2fb3f474cc21c8ac872","took_us":0},{"argv":["sh","-c","[script root-inodes sha256:c5c7fe142418b08f69656a85131f8ccee954d11448bedba3eff389fb0139b5b1]","root-inodes"],"bytes":32,"exit":0,"node":"pve04","sha256":"3a4587da797285fd24f96df23a6c2dcd7cf20dd917dca2fb3f474cc21c8ac872","took_us":0},{"argv":["perl","-le","[script file-systems sha256:65663a4b6acbae6b0e5c06ba5a5c9729ce1eb8de89b8f1743b10527229f3ae7e]","file-systems"],"bytes":590,"exit":0,"node":"pve01","sha256":"e68560bb17ba918adbc6ff9ffbd23f6cb2b6b194fdefdaa6f699f46eaff16760","took_us":0},{"argv":["perl","-le","[script file-systems sha256:65663a4b6acbae6b0e5c06ba5a5c9729ce1eb8de89b8f1743b10527229f3ae7e]","file-systems"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["perl","-le","[script file-systems sha256:65663a4b6acbae6b0e5c06ba5a5c9729ce1eb8de89b8f1743b10527229f3ae7e]","file-systems"],"bytes":590,"exit":0,"node":"pve03","sha256":"e68560bb17ba918adbc6ff9ffbd23f6cb2b6b194fdefdaa6f699f46eaff16760","took_us":0},{"argv":["perl","-le","[script file-systems sha256:65663a4b6acbae6b0e5c06ba5a5c9729ce1eb8de89b8f1743b10527229f3ae7e]","file-systems"],"bytes":590,"exit":0,"node":"pve04","sha256":"e68560bb17ba918adbc6ff9ffbd23f6cb2b6b194fdefdaa6f699f46eaff16760","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/priv/authorized_keys","/etc/pve/priv/known_hosts"],"bytes":1250,"exit":0,"node":"pve01","sha256":"04875babc2fc77c4c2afb3bb97783a92428047a777a448d77d1b0aecf88df9f9","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/priv/authorized_keys","/etc/pve/priv/known_hosts"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/priv/authorized_keys","/etc/pve/priv/known_hosts"],"bytes":1250,"exit":0,"node":"pve03","sha256":"04875babc2fc77c4c2afb3bb97783a92428047a777a448d77d1b0aecf88df9f9","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/priv/authorized_keys","/etc/pve/priv/known_hosts"],"bytes":1250,"exit":0,"node":"pve04","sha256":"04875babc2fc77c4c2afb3bb97783a92428047a777a448d77d1b0aecf88df9f9","took_us":0},{"argv":["sh","-c","[script link-stats sha256:8ca84c2c7c92ec6d5681c37db2903b4ded962f81a2a4ba0c7a33e254090a4a32]","link-stats"],"bytes":2521,"exit":0,"node":"pve01","sha256":"e3241a9593344d52e507515d85319b5e1d9de2e19e888981da8a8fad218c6658","took_us":0},{"argv":["sh","-c","[script link-stats sha256:8ca84c2c7c92ec6d5681c37db2903b4ded962f81a2a4ba0c7a33e254090a4a32]","link-stats"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["sh","-c","[script link-stats sha256:8ca84c2c7c92ec6d5681c37db2903b4ded962f81a2a4ba0c7a33e254090a4a32]","link-stats"],"bytes":2521,"exit":0,"node":"pve03","sha256":"10c61c87f6cb58a9b362848620221066eb8b7b30840baa9973d5aaabf49a6bc2","took_us":0},{"argv":["sh","-c","[script link-stats sha256:8ca84c2c7c92ec6d5681c37db2903b4ded962f81a2a4ba0c7a33e254090a4a32]","link-stats"],"bytes":2521,"exit":0,"node":"pve04","sha256":"f3e50a5eb3be34530e8286647be3d0643a97095c77a0b7b3c6d6cd26b4d6e601","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/.vmlist","/etc/pve/.rrd"],"bytes":1385,"exit":0,"node":"pve01","sha256":"bf5633ac31dff06920830960b7a66192cb85e95b37f6fea29e4183d2d38fdb8c","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/.vmlist","/etc/pve/.rrd"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/.vmlist","/etc/pve/.rrd"],"bytes":1385,"exit":0,"node":"pve03","sha256":"bf5633ac31dff06920830960b7a66192cb85e95b37f6fea29e4183d2d38fdb8c","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/.vmlist","/etc/pve/.rrd"],"bytes":1385,"exit":0,"node":"pve04","sha256":"bf5633ac31dff06920830960b7a66192cb85e95b37f6fea29e4183d2d38fdb8c","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/jobs.cfg","/etc/pve/vzdump.cron"],"bytes":192,"exit":1,"node":"pve01","sha256":"f6206bce8694400929716c9a160593f2e10eaa6ff1b0190e4b36bf486aa64878","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/jobs.cfg","/etc/pve/vzdump.cron"],"bytes":0,"exit":null,"node":"pve02","sha256":"","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/jobs.cfg","/etc/pve/vzdump.cron"],"bytes":192,"exit":1,"node":"pve03","sha256":"f6206bce8694400929716c9a160593f2e10eaa6ff1b0190e4b36bf486aa64878","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/jobs.cfg","/etc/pve/vzdump.cron"],"bytes":192,"exit":1,"node":"pve04","sha256":"f6206bce8694400929716c9a160593f2e10eaa6ff1b0190e4b36bf486aa64878","took_us":0},{"argv":["perl","-le","[script cluster-resources sha256:a9a7cdb9a390f4d5f389641b64d8de83b127ae5b5c344ae3f27fa20760fa86e1]","cluster-resources"],"bytes":2940,"exit":0,"node":"pve01","sha256":"39978b1e7a9f903e470cc37879c60aba03d4195662fcc9a22d8d0d7f337e074c","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|(lock|memory|hugepages|cpu|cores|sockets|meta|boot|bootdisk|hookscript|cicustom|(net|ipconfig)[0-9]+|rootfs|vmstate|(mp|ide|sata|scsi|virtio|efidisk|tpmstate|unused)[0-9]+|ivshmem|amd-sev|intel-tdx|(hostpci|usb|virtiofs|serial|parallel|dev)[0-9]+):)","/etc/pve/nodes/pve01","/etc/pve/nodes/pve02"],"bytes":560,"exit":0,"node":"pve01","sha256":"8541a773a669f5c75e884bfeb5b3e743c3348cf1612896c93dd26b61a1f6f6aa","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|(lock|memory|hugepages|cpu|cores|sockets|meta|boot|bootdisk|hookscript|cicustom|(net|ipconfig)[0-9]+|rootfs|vmstate|(mp|ide|sata|scsi|virtio|efidisk|tpmstate|unused)[0-9]+|ivshmem|amd-sev|intel-tdx|(hostpci|usb|virtiofs|serial|parallel|dev)[0-9]+):)","/etc/pve/nodes/pve03"],"bytes":0,"exit":1,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|(lock|memory|hugepages|cpu|cores|sockets|meta|boot|bootdisk|hookscript|cicustom|(net|ipconfig)[0-9]+|rootfs|vmstate|(mp|ide|sata|scsi|virtio|efidisk|tpmstate|unused)[0-9]+|ivshmem|amd-sev|intel-tdx|(hostpci|usb|virtiofs|serial|parallel|dev)[0-9]+):)","/etc/pve/nodes/pve04"],"bytes":0,"exit":1,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-m","5","-E","^(vendor_id|cpu family|model|flags)","/proc/cpuinfo"],"bytes":135,"exit":0,"node":"pve01","sha256":"0fe7f6408f955e57eb040779a6f6a84aedfedd1dc2083528a6e596d0b48bc7bc","took_us":0},{"argv":["grep","-m","5","-E","^(vendor_id|cpu family|model|flags)","/proc/cpuinfo"],"bytes":135,"exit":0,"node":"pve03","sha256":"0fe7f6408f955e57eb040779a6f6a84aedfedd1dc2083528a6e596d0b48bc7bc","took_us":0},{"argv":["grep","-m","5","-E","^(vendor_id|cpu family|model|flags)","/proc/cpuinfo"],"bytes":135,"exit":0,"node":"pve04","sha256":"0fe7f6408f955e57eb040779a6f6a84aedfedd1dc2083528a6e596d0b48bc7bc","took_us":0},{"argv":["ls","/sys/class/net"],"bytes":14,"exit":0,"node":"pve01","sha256":"aff5bd2a59b5b3210ab38c28cff86b6dd9f4ed6616bc02ed6ed22cc3052cc5cf","took_us":0},{"argv":["ls","/sys/class/net"],"bytes":14,"exit":0,"node":"pve03","sha256":"aff5bd2a59b5b3210ab38c28cff86b6dd9f4ed6616bc02ed6ed22cc3052cc5cf","took_us":0},{"argv":["ls","/sys/class/net"],"bytes":14,"exit":0,"node":"pve04","sha256":"aff5bd2a59b5b3210ab38c28cff86b6dd9f4ed6616bc02ed6ed22cc3052cc5cf","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script snippets sha256:7fea5de41e8cade5d47cc140350a307633989c7eadac0b960d0cf18c0f2945fc]","snippets"],"bytes":0,"exit":0,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script snippets sha256:7fea5de41e8cade5d47cc140350a307633989c7eadac0b960d0cf18c0f2945fc]","snippets"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script snippets sha256:7fea5de41e8cade5d47cc140350a307633989c7eadac0b960d0cf18c0f2945fc]","snippets"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["head","-v","-c","40","/proc/sys/kernel/random/boot_id","/proc/uptime","/run/systemd/shutdown/scheduled","/etc/network/interfaces.new","/run/pve-cluster-bot/reboot"],"bytes":382,"exit":1,"node":"pve01","sha256":"9b2791149507452e96894c3a36a94fb4171fc6d70072ba8dd435c332bd74e598","took_us":0},{"argv":["head","-v","-c","40","/proc/sys/kernel/random/boot_id","/proc/uptime","/run/systemd/shutdown/scheduled","/etc/network/interfaces.new","/run/pve-cluster-bot/reboot"],"bytes":382,"exit":1,"node":"pve03","sha256":"1bfe8d3791707833beec56dc3336996620b1766ac220641be6c02bcc7f3d206a","took_us":0},{"argv":["head","-v","-c","40","/proc/sys/kernel/random/boot_id","/proc/uptime","/run/systemd/shutdown/scheduled","/etc/network/interfaces.new","/run/pve-cluster-bot/reboot"],"bytes":382,"exit":1,"node":"pve04","sha256":"05a196d957ee61418831ec74621e71f74b9979c5e1e37126416401c3910905d4","took_us":0},{"argv":["perl","-le","[script guest-support sha256:54f949733eec4c9d4f2a8ce7c9327a82956848ba9249c183287ca63b772660da]","guest-support"],"bytes":12,"exit":0,"node":"pve01","sha256":"d643d55b3047304d9fde12e29a75f2cf60222aa54271b04fa8ee08f0a716dd3e","took_us":0},{"argv":["perl","-le","[script guest-support sha256:54f949733eec4c9d4f2a8ce7c9327a82956848ba9249c183287ca63b772660da]","guest-support"],"bytes":12,"exit":0,"node":"pve03","sha256":"d643d55b3047304d9fde12e29a75f2cf60222aa54271b04fa8ee08f0a716dd3e","took_us":0},{"argv":["perl","-le","[script guest-support sha256:54f949733eec4c9d4f2a8ce7c9327a82956848ba9249c183287ca63b772660da]","guest-support"],"bytes":12,"exit":0,"node":"pve04","sha256":"d643d55b3047304d9fde12e29a75f2cf60222aa54271b04fa8ee08f0a716dd3e","took_us":0},{"argv":["head","-v","-c","900000","/etc/pve/mapping/pci.cfg","/etc/pve/mapping/usb.cfg","/etc/pve/mapping/directory.cfg"],"bytes":258,"exit":1,"node":"pve01","sha256":"48ffbf2c21ebc89bf654a32d2217246217271d12c8ea16c80178c554b3a3618c","took_us":0},{"argv":["grep","^crs:","/etc/pve/datacenter.cfg"],"bytes":57,"exit":2,"node":"pve01","sha256":"0df282747d05aa8c0b6d2dc2be1af60f43216883758e1a4de298fba564a3c930","took_us":0},{"argv":["perl","-le","[script guest-processes sha256:e1f144428ed7375c1211dca30aea447a2bcb3e2133d528c0bf7d74f6757dbbd6]","guest-processes"],"bytes":8,"exit":0,"node":"pve01","sha256":"8c50aff0cbbf92434261839d62bcecfd991c53f5284e8f5adee0f688fbe8f267","took_us":0},{"argv":["perl","-le","[script guest-processes sha256:e1f144428ed7375c1211dca30aea447a2bcb3e2133d528c0bf7d74f6757dbbd6]","guest-processes"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["perl","-le","[script guest-processes sha256:e1f144428ed7375c1211dca30aea447a2bcb3e2133d528c0bf7d74f6757dbbd6]","guest-processes"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["perl","-le","[script storage-space sha256:4a990ec12c88e4b6121ef772013bb12527c37ff5f70ed9aa24ef34fa9913e4c1]","storage-space"],"bytes":129,"exit":0,"node":"pve01","sha256":"adf002d6c3460d915e526e4d67185d4826308e8c11970049046955ed4105195e","took_us":0},{"argv":["perl","-le","[script storage-space sha256:4a990ec12c88e4b6121ef772013bb12527c37ff5f70ed9aa24ef34fa9913e4c1]","storage-space"],"bytes":129,"exit":0,"node":"pve03","sha256":"adf002d6c3460d915e526e4d67185d4826308e8c11970049046955ed4105195e","took_us":0},{"argv":["perl","-le","[script storage-space sha256:4a990ec12c88e4b6121ef772013bb12527c37ff5f70ed9aa24ef34fa9913e4c1]","storage-space"],"bytes":129,"exit":0,"node":"pve04","sha256":"adf002d6c3460d915e526e4d67185d4826308e8c11970049046955ed4105195e","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script bridge-vlans sha256:0398ce58da47bf8aeb2bcb7c46ba383b53486bf60aca27b2e82c068a191f1783]","bridge-vlans"],"bytes":25,"exit":0,"node":"pve01","sha256":"dbd80e7e3821c6ee7088b96b67571b82c22690b4782737a6fb5ad7a2957aa6ba","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script bridge-vlans sha256:0398ce58da47bf8aeb2bcb7c46ba383b53486bf60aca27b2e82c068a191f1783]","bridge-vlans"],"bytes":25,"exit":0,"node":"pve03","sha256":"dbd80e7e3821c6ee7088b96b67571b82c22690b4782737a6fb5ad7a2957aa6ba","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script bridge-vlans sha256:0398ce58da47bf8aeb2bcb7c46ba383b53486bf60aca27b2e82c068a191f1783]","bridge-vlans"],"bytes":25,"exit":0,"node":"pve04","sha256":"dbd80e7e3821c6ee7088b96b67571b82c22690b4782737a6fb5ad7a2957aa6ba","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script ovs-ports sha256:f001fa87b574b4284680c72a2938ac1cb4b2312fdc281246ec1331f083497455]","ovs-ports"],"bytes":0,"exit":0,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script ovs-ports sha256:f001fa87b574b4284680c72a2938ac1cb4b2312fdc281246ec1331f083497455]","ovs-ports"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["timeout","-k","1","5","sh","-c","[script ovs-ports sha256:f001fa87b574b4284680c72a2938ac1cb4b2312fdc281246ec1331f083497455]","ovs-ports"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-roP","--include=*.conf","^(?:\\[|args:(?:\\s*+(?:[^\\s''\"\\\\]++|\\\\.|''[^'']*+''|\"(?:[^\"\\\\]++|\\\\.)*+\")++)*\\s*[''\"]?--?cpu[''\"]?\\s+[''\"]?\\K[\\w.-]+|lxc\\.mount\\.entry\\s*[:=]\\s*/(?!/)\\S*|lxc\\.net\\.\\d+\\.(?:type|link)\\s*[:=]\\s*\\S+)","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["dpkg-query","--show","pve-qemu-kvm","qemu-server"],"bytes":40,"exit":0,"node":"pve01","sha256":"b431e2c5506b7eb4483b523c837bfe22775bcef88e94e59286a6cbe830dfc961","took_us":0},{"argv":["dpkg-query","--show","pve-qemu-kvm","qemu-server"],"bytes":40,"exit":0,"node":"pve03","sha256":"b431e2c5506b7eb4483b523c837bfe22775bcef88e94e59286a6cbe830dfc961","took_us":0},{"argv":["dpkg-query","--show","pve-qemu-kvm","qemu-server"],"bytes":40,"exit":0,"node":"pve04","sha256":"b431e2c5506b7eb4483b523c837bfe22775bcef88e94e59286a6cbe830dfc961","took_us":0},{"argv":["grep","-rliE","--include=*.fw","^\\s*enable:\\s*1\\s*$","/etc/pve/firewall"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","systemctl list-jobs --no-legend --full && { ls -d /run/watchdog-mux.active 2>/dev/null || :; }","shutdown-jobs"],"bytes":0,"exit":0,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","systemctl list-jobs --no-legend --full && { ls -d /run/watchdog-mux.active 2>/dev/null || :; }","shutdown-jobs"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","systemctl list-jobs --no-legend --full && { ls -d /run/watchdog-mux.active 2>/dev/null || :; }","shutdown-jobs"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|machine:|runningmachine:|ostype: *w)","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["perl","-le","[script kernel-log sha256:8f43d46bf92c30d94af033b67ff66700d1ce67c46d82c5a0122281a7ba615833]","kernel-log"],"bytes":44,"exit":0,"node":"pve01","sha256":"b6da3fc62ddb53ed05b0fd21b8dd3ab60d0d5f8f7307e5f00e0d18fd5c98050d","took_us":0},{"argv":["perl","-le","[script kernel-log sha256:8f43d46bf92c30d94af033b67ff66700d1ce67c46d82c5a0122281a7ba615833]","kernel-log"],"bytes":44,"exit":0,"node":"pve03","sha256":"b6da3fc62ddb53ed05b0fd21b8dd3ab60d0d5f8f7307e5f00e0d18fd5c98050d","took_us":0},{"argv":["perl","-le","[script kernel-log sha256:8f43d46bf92c30d94af033b67ff66700d1ce67c46d82c5a0122281a7ba615833]","kernel-log"],"bytes":44,"exit":0,"node":"pve04","sha256":"b6da3fc62ddb53ed05b0fd21b8dd3ab60d0d5f8f7307e5f00e0d18fd5c98050d","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|(name|hostname|tags|lock|template|onboot|memory|ostype|smbios1):)","/etc/pve/nodes"],"bytes":308,"exit":0,"node":"pve01","sha256":"94451a7b852be5cc9ff46e16844bce2fb252065f4df53619f745f08b50f8fa42","took_us":0},{"argv":["sh","-c","[script replica-snapshots sha256:306f64459e601c23246d15b68b44b6d8e91bdce8bbf7b1202bbb64e15f75a669]","replica-snapshots"],"bytes":50,"exit":0,"node":"pve01","sha256":"026307551d7feee6a8cc8df76b3733ce16012735c1011c5ad3a408af725729d1","took_us":0},{"argv":["grep","-r","--include=state",".","/proc/spl/kstat/zfs"],"bytes":38,"exit":0,"node":"pve01","sha256":"b5775f48ae08cc3e10835f43dee6beff0f04ceef1a4df95bef37b90dac6c9b5b","took_us":0},{"argv":["perl","-le","[script zpool-status sha256:d3d9dd0f760a120bc2d7443346dc6b0d1ccbcd15d7e40fc1a47cff8e07dc9099]","zpool-status"],"bytes":22,"exit":0,"node":"pve01","sha256":"20b37cbc9f37839076a5f94a454e475f84e0cbfd117981c0db526e044d63546f","took_us":0},{"argv":["sh","-c","command -v zfs >/dev/null || exit 0; exec timeout -k 1 10 zfs list -Hp -o name,written","zfs-datasets"],"bytes":21,"exit":0,"node":"pve01","sha256":"5271901dbc57b89cd3fd8194fbdaabd9067354037b4ba7034c356cc6c3e2c127","took_us":0},{"argv":["sh","-c","command -v zfs >/dev/null || exit 0; exec timeout -k 1 10 zfs list -Hp -o name,written","zfs-datasets"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","command -v zfs >/dev/null || exit 0; exec timeout -k 1 10 zfs list -Hp -o name,written","zfs-datasets"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["cat","/var/lib/pve-manager/pve-replication-state.json"],"bytes":2,"exit":0,"node":"pve01","sha256":"68e9e86b6926cc2b37df96b5e61bb8cabdab276272bb73f6767e420c3ead0663","took_us":0},{"argv":["pvesh","get","/cluster/tasks","--output-format","json"],"bytes":3,"exit":0,"node":"pve01","sha256":"32b591172e8e01cb9579709cbc195d9502b7587d7b54001ab9ce8c14944cf9c5","took_us":0},{"argv":["bash","-c","[script paths sha256:6a98fdf06c6bfc9b839f3fb73be78d4459b9a81da87f0cb2d9df6a17e9eed431]","paths","ping","10.0.0.12","56","ping","10.0.1.12","56","ping","10.0.2.12","56","tcp","10.0.0.12","22","tcp","10.0.0.12","8006","tcp","10.0.1.12","22","tcp","10.0.1.12","8006","tcp","10.0.2.12","22","tcp","10.0.2.12","8006"],"bytes":540,"exit":0,"node":"pve01","sha256":"8b1f4504598af09b5fae496d341a1c3ef4adc85b672e69856c51d1c8a0bdcbca","took_us":0},{"argv":["bash","-c","[script paths sha256:6a98fdf06c6bfc9b839f3fb73be78d4459b9a81da87f0cb2d9df6a17e9eed431]","paths","ping","10.0.0.12","56","ping","10.0.1.12","56","ping","10.0.2.12","56","tcp","10.0.0.12","22","tcp","10.0.0.12","8006","tcp","10.0.1.12","22","tcp","10.0.1.12","8006","tcp","10.0.2.12","22","tcp","10.0.2.12","8006"],"bytes":540,"exit":0,"node":"pve03","sha256":"8b1f4504598af09b5fae496d341a1c3ef4adc85b672e69856c51d1c8a0bdcbca","took_us":0},{"argv":["bash","-c","[script paths sha256:6a98fdf06c6bfc9b839f3fb73be78d4459b9a81da87f0cb2d9df6a17e9eed431]","paths","ping","10.0.0.12","56","ping","10.0.1.12","56","ping","10.0.2.12","56","tcp","10.0.0.12","22","tcp","10.0.0.12","8006","tcp","10.0.1.12","22","tcp","10.0.1.12","8006","tcp","10.0.2.12","22","tcp","10.0.2.12","8006"],"bytes":540,"exit":0,"node":"pve04","sha256":"8b1f4504598af09b5fae496d341a1c3ef4adc85b672e69856c51d1c8a0bdcbca","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|meta:|mp[0-9]+:|(ide|sata|scsi|virtio)[0-9]+:)","/etc/pve/nodes"],"bytes":77,"exit":0,"node":"pve01","sha256":"7c73fbe2658a06f6e31e8f3d433bb06782bf280d2201e478f158c7b0639f7745","took_us":0},{"argv":["grep","-rE","--include=*.conf","^(\\[|startup:)","/etc/pve/nodes"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","[script recovery-state sha256:774de1ddb6ff7ba370210443216fdabc9df51d941bca57bdf8c3d0674b6f9e27]","recovery-state","pve02"],"bytes":93,"exit":0,"node":"pve01","sha256":"945948c85c1a00e702bf2158cb3cc05b97f6c6ea30ae0a4d642767a6bc8978a9","took_us":0},{"argv":["sh","-c","exec perl -e \"$@\"","backup-listing","[script backup-listing sha256:aad1fd5d7a4e8b9de8141aff45db210571d92b9b28ea430a00f10b0f2016e2dd]","130","pve01","local"],"bytes":0,"exit":0,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","exec perl -e \"$@\"","backup-listing","[script backup-listing sha256:aad1fd5d7a4e8b9de8141aff45db210571d92b9b28ea430a00f10b0f2016e2dd]","130","pve01","nfs"],"bytes":43,"exit":0,"node":"pve01","sha256":"b123c5a0761ba74f9043d84e36cb6479d616dd7bf4cb7446696e5f5fe2844447","took_us":0},{"argv":["sh","-c","exec perl -e \"$@\"","backup-listing","[script backup-listing sha256:aad1fd5d7a4e8b9de8141aff45db210571d92b9b28ea430a00f10b0f2016e2dd]","130","pve03","local"],"bytes":0,"exit":0,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["sh","-c","exec perl -e \"$@\"","backup-listing","[script backup-listing sha256:aad1fd5d7a4e8b9de8141aff45db210571d92b9b28ea430a00f10b0f2016e2dd]","130","pve04","local"],"bytes":0,"exit":0,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["cat","/etc/pve/corosync.conf"],"bytes":784,"exit":0,"node":"pve01","sha256":"2691f9575ac557f0cc6eb97f33506697e9d1f0109465b8c883863e85626dbad5","took_us":0},{"argv":["cat","/etc/corosync/corosync.conf"],"bytes":784,"exit":0,"node":"pve01","sha256":"2691f9575ac557f0cc6eb97f33506697e9d1f0109465b8c883863e85626dbad5","took_us":0},{"argv":["corosync-cmapctl","totem"],"bytes":313,"exit":0,"node":"pve01","sha256":"f64139a0c5a4a71caff6fd7684cb382f6ee0fbb94f724cfcc118944cfbbf91ac","took_us":0},{"argv":["systemctl","show","--property=Id,LoadState,ActiveState,Result,ExecMainStatus","corosync.service","pve-cluster.service"],"bytes":180,"exit":0,"node":"pve01","sha256":"9f3b6f5ea0c58f60b594d77510961a11904f7345d90d99b0b8b95f31e46ec35f","took_us":0},{"argv":["corosync-qdevice-tool","-s"],"bytes":104,"exit":3,"node":"pve01","sha256":"9ee08bfc1b11fa340bdf53c8194d46f6a62d7a8dc8d52111e59cff5191b226e0","took_us":0},{"argv":["hostname","-i"],"bytes":10,"exit":0,"node":"pve01","sha256":"5ec7c663a81be0c0972c82f6ef38ad766f9e289dfbadd969395ad138fbe19acc","took_us":0},{"argv":["timeout","-k","1","2","lvs","--noheadings","--separator",":","--select","segtype=thin-pool","--options","vg_name,lv_name,lv_attr,data_percent,metadata_percent"],"bytes":22,"exit":127,"node":"pve01","sha256":"4450c442a12eb6c8ff5ab1189c75f4def37a8244b56be65e319440b09999cd98","took_us":0},{"argv":["journalctl","--identifier=pve-ha-crm","--grep=^(fencing: acknowledged|recover service)","--since=-7d","--no-pager","--quiet","--output=json","--output-fields=MESSAGE"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["journalctl","--identifier=pve-ha-crm","--grep=^(fencing: acknowledged|recover service)","--since=-7d","--no-pager","--quiet","--output=json","--output-fields=MESSAGE"],"bytes":0,"exit":1,"node":"pve03","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["journalctl","--identifier=pve-ha-crm","--grep=^(fencing: acknowledged|recover service)","--since=-7d","--no-pager","--quiet","--output=json","--output-fields=MESSAGE"],"bytes":0,"exit":1,"node":"pve04","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["grep","-r","-l","-E","^Status: .*(reinstreq|half-|unpacked|triggers-)","/var/lib/dpkg/status","/var/lib/dpkg/updates"],"bytes":0,"exit":1,"node":"pve01","sha256":"6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d","took_us":0},{"argv":["cat","/etc/pve/ha/crm_commands"],"bytes":57,"exit":1,"node":"pve01","sha256":"216a88408335e7fdade366a3f87f44a5df17ae0783524f999e76707b5e886c5e","took_us":0},{"argv":["chronyc","-n","-c","tracking"],"bytes":136,"exit":0,"node":"pve01","sha256":"7e6521cd72c5d27ec6548e8c25d1c1f9cf26cd4440599d7c4469d8fcca5a3559","took_us":0},{"argv":["perl","-le","[script bond-ports sha256:caecf1c77b940c82270d519e767332ea1005ae531b00c1e133a3433d3a033402]","bond-ports"],"bytes":35,"exit":0,"node":"pve01","sha256":"e90f6363a1a2e402b23cab584694a9a1817b890afdb890ca506206e0142349b2","took_us":0},{"argv":["grep","-hoE","^[[:space:]]*(public|cluster)[ _-]+network[[:space:]]*=[^#;]*|^(migration|replication):[^#]*","/etc/pve/ceph.conf","/etc/pve/datacenter.cfg"],"bytes":52,"exit":2,"node":"pve01","sha256":"2580156b5b6e26cf8fea6a59831eafe1acaee7f1991587fb49d9ad992f5ce7ab","took_us":0},{"argv":["sh","-c","[script multipath-maps sha256:cae39d11237c5be18d605597859c4eb50f8c28a335c3116c48c393ecad64f15a]","multipath-maps"],"bytes":22,"exit":0,"node":"pve01","sha256":"9aded62d81e5133581079f803fc6267f113e319166d98bb885cfe69c77df8eb2","took_us":0},{"argv":["sh","-c","[script multipath-maps sha256:cae39d11237c5be18d605597859c4eb50f8c28a335c3116c48c393ecad64f15a]","multipath-maps"],"bytes":22,"exit":0,"node":"pve03","sha256":"9aded62d81e5133581079f803fc6267f113e319166d98bb885cfe69c77df8eb2","took_us":0},{"argv":["sh","-c","[script multipath-maps sha256:cae39d11237c5be18d605597859c4eb50f8c28a335c3116c48c393ecad64f15a]","multipath-maps"],"bytes":22,"exit":0,"node":"pve04","sha256":"9aded62d81e5133581079f803fc6267f113e319166d98bb885cfe69c77df8eb2","took_us":0},{"argv":["perl","-le","[script previous-boot sha256:65a22b61477a6ee181ac8d3e914c5d01af057b375a1f717358d5d909b8fc41e2]","previous-boot"],"bytes":30,"exit":0,"node":"pve01","sha256":"b461be47c9646afa9a1fe7a87eaef53e77f3948ac5d5a494c828e8b840484ede","took_us":0},{"argv":["perl","-le","[script daemon-probe sha256:6b78200ee76cf5859ec49dc078061c23aad7489ada305c764726be5c384c203a]","daemon-probe"],"bytes":161,"exit":0,"node":"pve01","sha256":"2968eea3f288fca7784d0b5b7e125e2a0f063373516ff25ca71eb1fbb21e82ee","took_us":0},{"argv":["perl","-le","[script unit-faults sha256:8c6e5ff07af9942c1891c706a5c3ccd271fe31bdb30ca116a8e014e815af074f]","unit-faults"],"bytes":22,"exit":0,"node":"pve01","sha256":"c1e6b4964f0deb0a53a1b1303d3cd77b5b5d3416dc738d1acfc097622760c70a","took_us":0},{"argv":["dpkg-query","--show","--showformat=${Package} ${Status}\\n","proxmox-ve","pve-manager","pve-cluster","qemu-server","pve-qemu-kvm","pve-ha-manager","corosync","pve-container","lxc-pve"],"bytes":295,"exit":0,"node":"pve01","sha256":"5082fa176412acad778094ff45bb62169eb373a86f031dfa443e3a52c50cf5f2","took_us":0}],"said":"Request r5 is awaiting approval: Recover 1 guest from pve02. Needed: any full member but the requester","took_us":0,"verb":"recover","via":"slack"},"event_id":"b7ef683c-4338-45c6-9ba1-f9485f5d0b98","kind":"command.answered","outcome":"answered","request_id":null,"seq":3,"v":1}', '917089a1cfdc80e53b77879a9b39afaa266b1b089a65042357a6517cedb4662c', 'aad84bcebecdea758ae2c9e323b062baaa88cfcb79ca88ab3d73a8ffc9437ba2');
INSERT INTO public.audit_event VALUES (1, 4, '32cf7003-4db1-473d-a123-db5f5d0612a9', 1800014640000000, 'request.created', 'T1/UALICE', 'pve-prod', 'recover', 'r5', 'pending', '{"action":"recover","actor":"T1/UALICE","at_us":1800014640000000,"cluster":"pve-prod","detail":{"approve_by_us":1800029040000000,"channel":"C0OPS","created_us":1800014640000000,"demand":"{\"approve_within_s\":14400,\"cooldown_s\":0,\"escalate_to\":null,\"execute_within_s\":900,\"hours\":[],\"max_wait_s\":14400,\"needs_reason\":false,\"slots\":[{\"count\":1,\"group\":\"*\"}],\"tickets\":[],\"typed\":false}","name":"alice","person":"alice","plan":"{\"action\":\"recover\",\"after\":{\"expected\":4,\"needed\":3,\"present\":3,\"quorate\":true,\"survives\":0},\"before\":{\"expected\":4,\"needed\":3,\"present\":3,\"quorate\":true,\"survives\":0},\"claims\":{\"arrivals\":[],\"guests\":[\"200\"],\"nodes\":[\"pve02\"],\"resources\":[],\"steps\":[],\"type\":\"emergency\"},\"cluster\":\"pve-prod\",\"confirm\":\"pve02\",\"findings\":[{\"blocks\":false,\"code\":\"recover.is-off\",\"fix\":null,\"level\":\"note\",\"text\":{\"en\":\"pve02 is powered off, according to its BMC\",\"fr\":\"pve02 est hors tension, d''apr\\u00e8s son BMC\"}},{\"blocks\":false,\"code\":\"recover.from-replica\",\"fix\":null,\"level\":\"warning\",\"text\":{\"en\":\"These guests are recovered without their changes since the last replication: 200 guest200 on pve01 (synced 4 min ago)\",\"fr\":\"Invit\\u00e9s r\\u00e9cup\\u00e9r\\u00e9s sans leurs \\u00e9critures depuis la derni\\u00e8re r\\u00e9plication\\u00a0: 200 guest200 sur pve01 (synchronis\\u00e9 il y a 4 min)\"}},{\"blocks\":false,\"code\":\"recover.disables-replication\",\"fix\":{\"en\":\"pve02 holds the writes since the last sync. Resuming a job overwrites them, and so does a migration to pve02, also by HA\",\"fr\":\"pve02 d\\u00e9tient les \\u00e9critures faites depuis la derni\\u00e8re synchronisation. La reprise d''une t\\u00e2che de r\\u00e9plication les \\u00e9crase, tout comme une migration vers pve02, m\\u00eame par la HA\"},\"level\":\"note\",\"text\":{\"en\":\"The plan disables these replication jobs, so that they cannot overwrite or delete the disks on pve02: 200-0\",\"fr\":\"Le plan d\\u00e9sactive ces t\\u00e2ches de r\\u00e9plication, pour qu''elles ne puissent ni \\u00e9craser ni supprimer les disques de pve02\\u00a0: 200-0\"}}],\"hosts\":{\"pve01\":{\"fingerprint\":\"SHA256:pve01\",\"login\":\"root@pve01:22\"}},\"line\":\"recover pve02\",\"profiles\":[{\"are_backups_listed\":false,\"backup_s\":1799978400,\"excludes_disks\":false,\"pool\":null,\"tags\":null,\"vmid\":200}],\"rests_on\":{\"cluster\":\"pve-prod\",\"config_version\":14,\"expected\":4,\"guests_to_abandon\":[],\"guests_to_start\":[200],\"jobs_to_stop\":[\"200-0\"],\"node\":\"pve02\",\"ring\":[1,3,4],\"ring_id\":\"1.2e\",\"targets\":{\"200\":\"pve01\"}},\"risk\":\"destructive\",\"statement\":null,\"steps\":[{\"argv\":[\"pvesr\",\"disable\",\"200-0\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \\\"$address\\\" >/dev/null 2>&1 || echo \\\"$address answers ping\\\"; } &\\n  for port in 22 8006; do\\n    { ! bash -c ''timeout 2 bash -c ''\\\"''\\\"'': <>\\\"/dev/tcp/$0/$1\\\"''\\\"''\\\"'' \\\"$0\\\" \\\"$1\\\" 2>&1 && echo connected'' \\\"$address\\\" \\\"$port\\\" | grep -Eq ''connected$|refused'' || echo \\\"$address answers on port $port\\\"; } &\\n  done\\ndone; wait)\\n[ -z \\\"$heard\\\" ] || { echo \\\"$heard\\\" >&2; exit 1; }\\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\\nsaid=$(corosync-quorumtool -siH) || [ \\\"$?\\\" -eq 2 ]\\nis quorate \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Quorate: *//p'')\\\" Yes\\nis ''votes present'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Total votes: *//p'')\\\" 3\\nis ''votes expected'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Expected votes: *//p'')\\\" 4\\nis ring \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^ *\\\\(0x[0-9a-f]*\\\\) .*/\\\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\\\" ''0x00000001 0x00000003 0x00000004''\\nis ''ring ID'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Ring ID: *//p'')\\\" 1.2e\\n\",\"on\":\"pve01\",\"phase\":{\"en\":\"Stop replication\",\"fr\":\"Arr\\u00eater la r\\u00e9plication\"},\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"pve02 answers no probe\",\"fr\":\"pve02 ne r\\u00e9pond \\u00e0 aucune sonde\"}},{\"words\":{\"en\":\"votes are as planned\",\"fr\":\"les voix sont celles pr\\u00e9vues\"}},{\"words\":{\"en\":\"members are unchanged\",\"fr\":\"les membres sont inchang\\u00e9s\"}}],\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"Disable replication job 200-0\",\"fr\":\"D\\u00e9sactiver la t\\u00e2che de r\\u00e9plication 200-0\"}},{\"argv\":[\"bmc\",\"confirm-off\",\"https://pve02-bmc:443/redfish/v1/Systems/1\",\"uuid:3b712774-7956-5f38-bb3e-911137f7b063\"],\"guard\":\"\",\"on\":\"pve02\",\"on_bmc\":true,\"phase\":{\"en\":\"200 guest200 \\u2192 pve01\",\"fr\":\"200 guest200 \\u2192 pve01\"},\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"Confirm that pve02 is still off\",\"fr\":\"Confirmer que pve02 est toujours \\u00e9teint\"},\"wait\":true},{\"argv\":[\"sh\",\"-c\",\"set -eu\\nfrom=$1 to=$2 note=$3 pending=$4\\nif [ -n \\\"$pending\\\" ]; then echo \\\"$pending\\\" >\\\"$note\\\"; else rm -f \\\"$note\\\"; fi\\nmv \\\"$from\\\" \\\"$to\\\"\\n\",\"recover-config\",\"/etc/pve/nodes/pve02/qemu-server/200.conf\",\"/etc/pve/nodes/pve01/qemu-server/200.conf\",\"/etc/pve/nodes/pve02/recover-200.start\",\"pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \\\"$address\\\" >/dev/null 2>&1 || echo \\\"$address answers ping\\\"; } &\\n  for port in 22 8006; do\\n    { ! bash -c ''timeout 2 bash -c ''\\\"''\\\"'': <>\\\"/dev/tcp/$0/$1\\\"''\\\"''\\\"'' \\\"$0\\\" \\\"$1\\\" 2>&1 && echo connected'' \\\"$address\\\" \\\"$port\\\" | grep -Eq ''connected$|refused'' || echo \\\"$address answers on port $port\\\"; } &\\n  done\\ndone; wait)\\n[ -z \\\"$heard\\\" ] || { echo \\\"$heard\\\" >&2; exit 1; }\\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\\nsaid=$(corosync-quorumtool -siH) || [ \\\"$?\\\" -eq 2 ]\\nis quorate \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Quorate: *//p'')\\\" Yes\\nis ''votes present'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Total votes: *//p'')\\\" 3\\nis ''votes expected'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Expected votes: *//p'')\\\" 4\\nis ring \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^ *\\\\(0x[0-9a-f]*\\\\) .*/\\\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\\\" ''0x00000001 0x00000003 0x00000004''\\nis ''ring ID'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Ring ID: *//p'')\\\" 1.2e\\nis ''digest of 200.conf'' \\\"$(cat /etc/pve/nodes/pve02/qemu-server/200.conf | sha256sum | cut -c -64)\\\" 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\\nresources=$(cat /etc/pve/ha/resources.cfg 2>/dev/null) || [ ! -e /etc/pve/ha/resources.cfg ]\\nmanager=$(cat /etc/pve/ha/manager_status 2>/dev/null) || [ ! -e /etc/pve/ha/manager_status ]\\ncase $(printf ''%s\\\\n'' \\\"$resources\\\" | awk ''/^[^[:space:]#]/ { own = /^(vm|ct):[[:space:]]*200[[:space:]]*$/; if (own) state = \\\"started\\\" } own && $1 == \\\"state\\\" { state = $2 } END { print state }'') in \\\"\\\" | ignored) ;; *) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\\ncase $manager in *''\\\"vm:200\\\"''*) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\\n\",\"key_commands\":[\"mv \\\"$from\\\" \\\"$to\\\"\"],\"on\":\"pve01\",\"phase\":{\"en\":\"200 guest200 \\u2192 pve01\",\"fr\":\"200 guest200 \\u2192 pve01\"},\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"pve02 answers no probe\",\"fr\":\"pve02 ne r\\u00e9pond \\u00e0 aucune sonde\"}},{\"words\":{\"en\":\"votes are as planned\",\"fr\":\"les voix sont celles pr\\u00e9vues\"}},{\"words\":{\"en\":\"members are unchanged\",\"fr\":\"les membres sont inchang\\u00e9s\"}},{\"general\":{\"en\":\"each guest''s config is unchanged\",\"fr\":\"la configuration de chaque invit\\u00e9 est inchang\\u00e9e\"},\"words\":{\"en\":\"the config of 200 is unchanged\",\"fr\":\"la configuration de 200 est inchang\\u00e9e\"}},{\"general\":{\"en\":\"HA manages none of the guests\",\"fr\":\"la HA ne g\\u00e8re aucun des invit\\u00e9s\"},\"words\":{\"en\":\"HA does not manage 200\",\"fr\":\"la HA ne g\\u00e8re pas 200\"}}],\"secret\":\"\",\"timeout_s\":60,\"title\":{\"en\":\"Move the config of 200 guest200 to pve01\",\"fr\":\"D\\u00e9placer la configuration de 200 guest200 vers pve01\"}},{\"argv\":[\"sh\",\"-c\",\"set -eu\\ntool=$1 id=$2 note=$3 pending=$4 up_s=$5 unlock=$6\\nruns() { [ \\\"$(\\\"$tool\\\" status \\\"$id\\\")\\\" = \\\"status: running\\\" ]; }\\nlog=$(mktemp)\\ntrap ''rm -f \\\"$log\\\"'' EXIT\\nif ! runs; then\\n  [ -z \\\"$unlock\\\" ] || \\\"$tool\\\" unlock \\\"$id\\\" >\\\"$log\\\" 2>&1 || true\\n  code=0\\n  timeout -k 10 600 ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\\\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\\\"} \\\"$tool\\\" start \\\"$id\\\" >>\\\"$log\\\" 2>&1 || code=$?\\n  cat \\\"$log\\\"\\n  if ! runs; then\\n    case $code in\\n      0 | 124 | 137) error= ;;\\n      *)\\n        last=$(grep . \\\"$log\\\" | tail -n 1)\\n        case $last in \\\"start failed: \\\"*) qemu=$(grep -m 1 ''^kvm: '' \\\"$log\\\" || :) ;; *) qemu= ;; esac\\n        error=$(printf ''%s '' ${qemu:+\\\"$qemu\\\"} \\\"$last\\\" | cut -c -300) ;;\\n    esac\\n    echo \\\"$pending ${error}exit code $code\\\" >\\\"$note\\\"\\n    echo \\\"ERROR: guest $id did not start\\\" >&2\\n    exit 0\\n  fi\\nfi\\nrm -f \\\"$note\\\"\\necho \\\"pve-cluster-bot: guest $id is running\\\"\\nsleep \\\"$up_s\\\"\\n\",\"start-recovered-guest\",\"qm\",\"200\",\"/etc/pve/nodes/pve02/recover-200.start\",\"pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\",\"0\",\"\"],\"guard\":\"set -eu\\nis() { [ \\\"$2\\\" = \\\"$3\\\" ] || { echo \\\"$1: $2; approved: $3\\\" >&2; exit 1; }; }\\nis ''host name'' \\\"$(hostname | cut -d. -f1)\\\" pve01\\nis cluster \\\"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\\\" pve-prod\\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \\\"$address\\\" >/dev/null 2>&1 || echo \\\"$address answers ping\\\"; } &\\n  for port in 22 8006; do\\n    { ! bash -c ''timeout 2 bash -c ''\\\"''\\\"'': <>\\\"/dev/tcp/$0/$1\\\"''\\\"''\\\"'' \\\"$0\\\" \\\"$1\\\" 2>&1 && echo connected'' \\\"$address\\\" \\\"$port\\\" | grep -Eq ''connected$|refused'' || echo \\\"$address answers on port $port\\\"; } &\\n  done\\ndone; wait)\\n[ -z \\\"$heard\\\" ] || { echo \\\"$heard\\\" >&2; exit 1; }\\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\\nsaid=$(corosync-quorumtool -siH) || [ \\\"$?\\\" -eq 2 ]\\nis quorate \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Quorate: *//p'')\\\" Yes\\nis ''votes present'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Total votes: *//p'')\\\" 3\\nis ''votes expected'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Expected votes: *//p'')\\\" 4\\nis ring \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^ *\\\\(0x[0-9a-f]*\\\\) .*/\\\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\\\" ''0x00000001 0x00000003 0x00000004''\\nis ''ring ID'' \\\"$(printf ''%s\\\\n'' \\\"$said\\\" | sed -n ''s/^Ring ID: *//p'')\\\" 1.2e\\nis ''digest of 200.conf'' \\\"$(cat /etc/pve/nodes/pve01/qemu-server/200.conf | sha256sum | cut -c -64)\\\" 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\\nresources=$(cat /etc/pve/ha/resources.cfg 2>/dev/null) || [ ! -e /etc/pve/ha/resources.cfg ]\\nmanager=$(cat /etc/pve/ha/manager_status 2>/dev/null) || [ ! -e /etc/pve/ha/manager_status ]\\ncase $(printf ''%s\\\\n'' \\\"$resources\\\" | awk ''/^[^[:space:]#]/ { own = /^(vm|ct):[[:space:]]*200[[:space:]]*$/; if (own) state = \\\"started\\\" } own && $1 == \\\"state\\\" { state = $2 } END { print state }'') in \\\"\\\" | ignored) ;; *) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\\ncase $manager in *''\\\"vm:200\\\"''*) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\\n\",\"key_commands\":[\"\\\"$tool\\\" start \\\"$id\\\"\"],\"on\":\"pve01\",\"phase\":{\"en\":\"200 guest200 \\u2192 pve01\",\"fr\":\"200 guest200 \\u2192 pve01\"},\"preconditions\":[{\"words\":{\"en\":\"hostname matches\",\"fr\":\"le nom d''h\\u00f4te correspond\"}},{\"words\":{\"en\":\"cluster is pve-prod\",\"fr\":\"le cluster est pve-prod\"}},{\"words\":{\"en\":\"pve02 answers no probe\",\"fr\":\"pve02 ne r\\u00e9pond \\u00e0 aucune sonde\"}},{\"words\":{\"en\":\"votes are as planned\",\"fr\":\"les voix sont celles pr\\u00e9vues\"}},{\"words\":{\"en\":\"members are unchanged\",\"fr\":\"les membres sont inchang\\u00e9s\"}},{\"general\":{\"en\":\"each guest''s config is unchanged\",\"fr\":\"la configuration de chaque invit\\u00e9 est inchang\\u00e9e\"},\"words\":{\"en\":\"the config of 200 is unchanged\",\"fr\":\"la configuration de 200 est inchang\\u00e9e\"}},{\"general\":{\"en\":\"HA manages none of the guests\",\"fr\":\"la HA ne g\\u00e8re aucun des invit\\u00e9s\"},\"words\":{\"en\":\"HA does not manage 200\",\"fr\":\"la HA ne g\\u00e8re pas 200\"}}],\"secret\":\"\",\"timeout_s\":720,\"title\":{\"en\":\"Start 200 guest200\",\"fr\":\"D\\u00e9marrer 200 guest200\"}},{\"argv\":[\"sh\",\"-c\",\"set -eu\\nis_ct() { [ -e \\\"/etc/pve/local/lxc/$1.conf\\\" ]; }\\nis_vm() { [ -e \\\"/etc/pve/local/qemu-server/$1.conf\\\" ]; }\\nvm_runs() { read -r pid <\\\"/run/qemu-server/$1.pid\\\" && grep -qzx \\\".*/qemu-server/$1.pid\\\" \\\"/proc/$pid/cmdline\\\"; } 2>/dev/null\\nct_runs() { grep -q \\\" @.var.lib.lxc.$1.command$\\\" /proc/net/unix; }\\npublished() { grep -as \\\"^pve[^/]*-vm[^/]*/$1:\\\" /etc/pve/.rrd | cut -d: -f\\\"$2\\\"; }\\npublished_status() { published \\\"$1\\\" 4; }\\nis_outdated() {\\n  stopped_at=$(grep -m 1 -E \\\"^UPID:([^:]*:){5}$1:\\\" /var/log/pve/tasks/active |\\n    sed -nE ''s/^UPID:([^:]*:){4}(qm|vz)(stop|shutdown):[^ ]* [01] ([0-9A-F]{8}) OK$/\\\\4/p'')\\n  [ -n \\\"$stopped_at\\\" ] && [ \\\"$(published \\\"$1\\\" 6 | sort -n | tail -n 1)\\\" -le \\\"$((0x$stopped_at))\\\" ]\\n} 2>/dev/null\\nmay_run() {\\n  { published_status \\\"$1\\\" | grep -qvx stopped && ! is_outdated \\\"$1\\\"; } ||\\n    grep -qs ''^populated 1'' \\\"/sys/fs/cgroup/qemu.slice/$1.scope/cgroup.events\\\" \\\"/sys/fs/cgroup/lxc/$1/cgroup.events\\\"\\n}\\nreported() { printf ''%s\\\\n'' \\\"$status_report\\\" | sed -n \\\"s/^$1: *//p\\\" | grep .; }\\nask_proxmox() {\\n  status_report=$(if is_ct \\\"$1\\\"; then pct status \\\"$1\\\" --verbose; else qm status \\\"$1\\\" --verbose; fi) || status_report=\\n  reported status >/dev/null || { echo \\\"ERROR: the status of guest $1 is unknown\\\" >&2; exit 1; }\\n}\\nhas_process() { if is_ct \\\"$1\\\"; then ct_runs \\\"$1\\\"; else vm_runs \\\"$1\\\"; fi; }\\nis_stopped() {\\n  status_report=\\n  is_ct \\\"$1\\\" || is_vm \\\"$1\\\" || return 1\\n  if has_process \\\"$1\\\"; then seen_running=$1; return 1; fi\\n  if [ \\\"${seen_running-}\\\" = \\\"$1\\\" ] || ! may_run \\\"$1\\\"; then return 0; fi\\n  ask_proxmox \\\"$1\\\"\\n  [ \\\"$(reported status)\\\" = stopped ]\\n}\\nfailed=\\nfor id; do\\n  [ -d /etc/pve/local/ ] || exit 75\\n  ! is_stopped \\\"$id\\\" || failed=\\\"$failed $id\\\"\\ndone\\n[ -z \\\"$failed\\\" ] || { echo \\\"guests are not running:$failed\\\" >&2; exit 1; }\\n\",\"guests-running\",\"200\"],\"guard\":\"\",\"on\":\"pve01\",\"phase\":{\"en\":\"Check the result\",\"fr\":\"V\\u00e9rifier le r\\u00e9sultat\"},\"secret\":\"\",\"timeout_s\":120,\"title\":{\"en\":\"Check that the recovered guests run on pve01\",\"fr\":\"V\\u00e9rifier que les invit\\u00e9s r\\u00e9cup\\u00e9r\\u00e9s tournent sur pve01\"},\"wait\":true}],\"undo\":{\"en\":\"`return pve02` migrates back the guests without newer data there. The others need `--accept replication`, which overwrites that data\",\"fr\":\"`return pve02` ram\\u00e8ne les invit\\u00e9s qui n''y ont pas de donn\\u00e9es plus r\\u00e9centes. Les autres exigent `--accept replication`, qui \\u00e9crase ces donn\\u00e9es\"},\"v\":1,\"verb\":\"recover\",\"words\":{\"en\":\"Recover 1 guest from pve02\",\"fr\":\"R\\u00e9cup\\u00e9rer 1 invit\\u00e9 de pve02\"}}","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","reason":"","ticket":""},"event_id":"32cf7003-4db1-473d-a123-db5f5d0612a9","kind":"request.created","outcome":"pending","request_id":"r5","seq":4,"v":1}', 'aad84bcebecdea758ae2c9e323b062baaa88cfcb79ca88ab3d73a8ffc9437ba2', '5543d52b722f371af04642aabf7af9a728b6d9bc8722fd815fcaaf984811add7');
INSERT INTO public.audit_event VALUES (1, 5, '7e618df8-eecd-4103-97f9-58e98d15f2a6', 1800014640000000, 'vote.recorded', 'T1/UBOB', 'pve-prod', 'recover', 'r5', 'approve', '{"action":"recover","actor":"T1/UBOB","at_us":1800014640000000,"cluster":"pve-prod","detail":{"at_us":1800014640000000,"groups":["operators","ops"],"name":"bob","number":0,"person":"bob","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","statement":"","typed":"pve02","via":"modal"},"event_id":"7e618df8-eecd-4103-97f9-58e98d15f2a6","kind":"vote.recorded","outcome":"approve","request_id":"r5","seq":5,"v":1}', '5543d52b722f371af04642aabf7af9a728b6d9bc8722fd815fcaaf984811add7', '9700f81ef88cbbb30b418809f86c148143c7ec08b698406ffd61b577bbeb9451');
INSERT INTO public.audit_event VALUES (1, 6, '18a870ae-8890-4d18-9a62-7dc15c99d543', 1800014640000000, 'request.approved', 'T1/UBOB', 'pve-prod', 'recover', 'r5', 'approved', '{"action":"recover","actor":"T1/UBOB","at_us":1800014640000000,"cluster":"pve-prod","detail":{"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","set":{"approved_us":1800014640000000,"execute_by_us":1800015540000000,"not_before_us":1800014640000000,"why":null},"why":null},"event_id":"18a870ae-8890-4d18-9a62-7dc15c99d543","kind":"request.approved","outcome":"approved","request_id":"r5","seq":6,"v":1}', '9700f81ef88cbbb30b418809f86c148143c7ec08b698406ffd61b577bbeb9451', '962d6d5640d708e3bf9b4b9973f5d5550ac5aa27ce1029b8357d3aa2b7c9f5f1');
INSERT INTO public.audit_event VALUES (1, 7, '4a65b6b8-3de0-4556-a529-1d697a71850a', 1800014640000000, 'run.claimed', 'bot', 'pve-prod', 'recover', 'r5', 'running', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","set":{"fence":1,"owner":"r2","why":null},"why":null},"event_id":"4a65b6b8-3de0-4556-a529-1d697a71850a","kind":"run.claimed","outcome":"running","request_id":"r5","seq":7,"v":1}', '962d6d5640d708e3bf9b4b9973f5d5550ac5aa27ce1029b8357d3aa2b7c9f5f1', '4638a389c947842031263d29fb60d7064c63e6fbee17ae36e040c73fcc332d2f');
INSERT INTO public.audit_event VALUES (1, 8, 'edd1bae6-ab8e-4674-9c8a-41ec69a84ee1', 1800014640000000, 'run.started', 'bot', 'pve-prod', 'recover', 'r5', 'started', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["pvesr","disable","200-0"],"boot_id":"00000000-0000-4000-8000-000000000000","fence":1,"guard_sha256":"ce87b1ca9552a5348ea003c11016789ad2b12b257875a9dc27fe51fdc350aac4","node":"pve01","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":0},"event_id":"edd1bae6-ab8e-4674-9c8a-41ec69a84ee1","kind":"run.started","outcome":"started","request_id":"r5","seq":8,"v":1}', '4638a389c947842031263d29fb60d7064c63e6fbee17ae36e040c73fcc332d2f', '041c277791ab54bd97fe2b066993375340d1135337871394bc9c207ce15c8ade');
INSERT INTO public.audit_event VALUES (1, 9, '56955932-e0e7-489c-9e8c-0d6f784759c8', 1800014640000000, 'run.finished', 'bot', 'pve-prod', 'recover', 'r5', 'done', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["pvesr","disable","200-0"],"exit":0,"fence":1,"finished_us":1800014640000000,"node":"pve01","output":{"bytes":0,"digest":"64ed0c3565114d30356c1833b8c5ec946176bd788c0960b5f7b9bd46c6544f1e"},"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":0,"took_us":0},"event_id":"56955932-e0e7-489c-9e8c-0d6f784759c8","kind":"run.finished","outcome":"done","request_id":"r5","seq":9,"v":1}', '041c277791ab54bd97fe2b066993375340d1135337871394bc9c207ce15c8ade', '8038a4807cabd7896f9d5550a1a915c6478975f9611ff02c9aed47d67e6afc4e');
INSERT INTO public.audit_event VALUES (1, 10, '4ba600dd-e225-408e-9e73-734294b04a7f', 1800014640000000, 'run.started', 'bot', 'pve-prod', 'recover', 'r5', 'started', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["bmc","confirm-off","https://pve02-bmc:443/redfish/v1/Systems/1","uuid:3b712774-7956-5f38-bb3e-911137f7b063"],"boot_id":"","fence":1,"guard_sha256":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","node":"pve02","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":1},"event_id":"4ba600dd-e225-408e-9e73-734294b04a7f","kind":"run.started","outcome":"started","request_id":"r5","seq":10,"v":1}', '8038a4807cabd7896f9d5550a1a915c6478975f9611ff02c9aed47d67e6afc4e', '98b8674ce321c7ba2d5b9b17393b45ddeac476b0dafd6565c3cd59823e26f7b9');
INSERT INTO public.audit_event VALUES (1, 11, '40c9d3b0-e9a5-4544-9d95-ddce1cf41b60', 1800014640000000, 'run.finished', 'bot', 'pve-prod', 'recover', 'r5', 'done', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["bmc","confirm-off","https://pve02-bmc:443/redfish/v1/Systems/1","uuid:3b712774-7956-5f38-bb3e-911137f7b063"],"exit":0,"fence":1,"finished_us":1800014640000000,"node":"pve02","output":{"bytes":33,"digest":"74beb5a45b39285c4cb3c178c07cbc2e4cd2a4a811472c06fe8b4f2a74a805ad"},"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":1,"took_us":0},"event_id":"40c9d3b0-e9a5-4544-9d95-ddce1cf41b60","kind":"run.finished","outcome":"done","request_id":"r5","seq":11,"v":1}', '98b8674ce321c7ba2d5b9b17393b45ddeac476b0dafd6565c3cd59823e26f7b9', 'ee649a3e51e5b98529b65a7b7273075a27b7159b33933679d23c0c79fdfcb129');
INSERT INTO public.audit_event VALUES (1, 12, '688bbff1-53ac-4e5c-abc3-5fd309feb9dc', 1800014640000000, 'run.started', 'bot', 'pve-prod', 'recover', 'r5', 'started', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\nfrom=$1 to=$2 note=$3 pending=$4\nif [ -n \"$pending\" ]; then echo \"$pending\" >\"$note\"; else rm -f \"$note\"; fi\nmv \"$from\" \"$to\"\n","recover-config","/etc/pve/nodes/pve02/qemu-server/200.conf","/etc/pve/nodes/pve01/qemu-server/200.conf","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa"],"boot_id":"00000000-0000-4000-8000-000000000000","fence":1,"guard_sha256":"70095565db14284c1c51af07ccc496ec04749f8099f10dc2546fa9e2a4044441","node":"pve01","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":2},"event_id":"688bbff1-53ac-4e5c-abc3-5fd309feb9dc","kind":"run.started","outcome":"started","request_id":"r5","seq":12,"v":1}', 'ee649a3e51e5b98529b65a7b7273075a27b7159b33933679d23c0c79fdfcb129', '487c18199e6addaa4b3b1ba6881f35aff25fcd964a007b024d5680d04e164080');
INSERT INTO public.audit_event VALUES (1, 13, '89bcbb25-d6d5-4c32-8de0-342969ccb977', 1800014640000000, 'run.finished', 'bot', 'pve-prod', 'recover', 'r5', 'done', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\nfrom=$1 to=$2 note=$3 pending=$4\nif [ -n \"$pending\" ]; then echo \"$pending\" >\"$note\"; else rm -f \"$note\"; fi\nmv \"$from\" \"$to\"\n","recover-config","/etc/pve/nodes/pve02/qemu-server/200.conf","/etc/pve/nodes/pve01/qemu-server/200.conf","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa"],"exit":0,"fence":1,"finished_us":1800014640000000,"node":"pve01","output":{"bytes":0,"digest":"1b453a60fcf8bbdc3ed7d86a0daf453d8c3f64ff411973759f45c4caee18455e"},"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":2,"took_us":0},"event_id":"89bcbb25-d6d5-4c32-8de0-342969ccb977","kind":"run.finished","outcome":"done","request_id":"r5","seq":13,"v":1}', '487c18199e6addaa4b3b1ba6881f35aff25fcd964a007b024d5680d04e164080', 'bc20535881f8d663b7c2da9f164293f1ff5afadd0b52c423974528fa5bd3bdc0');
INSERT INTO public.audit_event VALUES (1, 14, '29f972a7-a57e-40e1-9663-9d3bd1859cdf', 1800014640000000, 'run.started', 'bot', 'pve-prod', 'recover', 'r5', 'started', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\ntool=$1 id=$2 note=$3 pending=$4 up_s=$5 unlock=$6\nruns() { [ \"$(\"$tool\" status \"$id\")\" = \"status: running\" ]; }\nlog=$(mktemp)\ntrap ''rm -f \"$log\"'' EXIT\nif ! runs; then\n  [ -z \"$unlock\" ] || \"$tool\" unlock \"$id\" >\"$log\" 2>&1 || true\n  code=0\n  timeout -k 10 600 ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" start \"$id\" >>\"$log\" 2>&1 || code=$?\n  cat \"$log\"\n  if ! runs; then\n    case $code in\n      0 | 124 | 137) error= ;;\n      *)\n        last=$(grep . \"$log\" | tail -n 1)\n        case $last in \"start failed: \"*) qemu=$(grep -m 1 ''^kvm: '' \"$log\" || :) ;; *) qemu= ;; esac\n        error=$(printf ''%s '' ${qemu:+\"$qemu\"} \"$last\" | cut -c -300) ;;\n    esac\n    echo \"$pending ${error}exit code $code\" >\"$note\"\n    echo \"ERROR: guest $id did not start\" >&2\n    exit 0\n  fi\nfi\nrm -f \"$note\"\necho \"pve-cluster-bot: guest $id is running\"\nsleep \"$up_s\"\n","start-recovered-guest","qm","200","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa","0",""],"boot_id":"00000000-0000-4000-8000-000000000000","fence":1,"guard_sha256":"b3b9b2413c3f548014802ae3ab4daa216cf3cc32f99830871460a724e7a83070","node":"pve01","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":3},"event_id":"29f972a7-a57e-40e1-9663-9d3bd1859cdf","kind":"run.started","outcome":"started","request_id":"r5","seq":14,"v":1}', 'bc20535881f8d663b7c2da9f164293f1ff5afadd0b52c423974528fa5bd3bdc0', '0fcfb5ac401f603b8588723cf3f0efde014d935d1faf3689bf8d96861b27af70');
INSERT INTO public.audit_event VALUES (1, 15, 'be7c9c8e-5e25-4af7-a8af-5d5cd2f01c00', 1800014640000000, 'run.finished', 'bot', 'pve-prod', 'recover', 'r5', 'done', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\ntool=$1 id=$2 note=$3 pending=$4 up_s=$5 unlock=$6\nruns() { [ \"$(\"$tool\" status \"$id\")\" = \"status: running\" ]; }\nlog=$(mktemp)\ntrap ''rm -f \"$log\"'' EXIT\nif ! runs; then\n  [ -z \"$unlock\" ] || \"$tool\" unlock \"$id\" >\"$log\" 2>&1 || true\n  code=0\n  timeout -k 10 600 ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" start \"$id\" >>\"$log\" 2>&1 || code=$?\n  cat \"$log\"\n  if ! runs; then\n    case $code in\n      0 | 124 | 137) error= ;;\n      *)\n        last=$(grep . \"$log\" | tail -n 1)\n        case $last in \"start failed: \"*) qemu=$(grep -m 1 ''^kvm: '' \"$log\" || :) ;; *) qemu= ;; esac\n        error=$(printf ''%s '' ${qemu:+\"$qemu\"} \"$last\" | cut -c -300) ;;\n    esac\n    echo \"$pending ${error}exit code $code\" >\"$note\"\n    echo \"ERROR: guest $id did not start\" >&2\n    exit 0\n  fi\nfi\nrm -f \"$note\"\necho \"pve-cluster-bot: guest $id is running\"\nsleep \"$up_s\"\n","start-recovered-guest","qm","200","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa","0",""],"exit":0,"fence":1,"finished_us":1800014640000000,"node":"pve01","output":{"bytes":38,"digest":"417c42f10dd9db082f8ff79fdd176aca9c55385494e36472b5049baccbb15d47"},"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":3,"took_us":0},"event_id":"be7c9c8e-5e25-4af7-a8af-5d5cd2f01c00","kind":"run.finished","outcome":"done","request_id":"r5","seq":15,"v":1}', '0fcfb5ac401f603b8588723cf3f0efde014d935d1faf3689bf8d96861b27af70', '3d5c95e596d91b5aa3ced6f7312973772461c65ce933e8d2c793a2ce4e88a710');
INSERT INTO public.audit_event VALUES (1, 16, '06828af1-ce3e-4848-abf5-5091bf6593c5', 1800014640000000, 'run.started', 'bot', 'pve-prod', 'recover', 'r5', 'started', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\npublished() { grep -as \"^pve[^/]*-vm[^/]*/$1:\" /etc/pve/.rrd | cut -d: -f\"$2\"; }\npublished_status() { published \"$1\" 4; }\nis_outdated() {\n  stopped_at=$(grep -m 1 -E \"^UPID:([^:]*:){5}$1:\" /var/log/pve/tasks/active |\n    sed -nE ''s/^UPID:([^:]*:){4}(qm|vz)(stop|shutdown):[^ ]* [01] ([0-9A-F]{8}) OK$/\\4/p'')\n  [ -n \"$stopped_at\" ] && [ \"$(published \"$1\" 6 | sort -n | tail -n 1)\" -le \"$((0x$stopped_at))\" ]\n} 2>/dev/null\nmay_run() {\n  { published_status \"$1\" | grep -qvx stopped && ! is_outdated \"$1\"; } ||\n    grep -qs ''^populated 1'' \"/sys/fs/cgroup/qemu.slice/$1.scope/cgroup.events\" \"/sys/fs/cgroup/lxc/$1/cgroup.events\"\n}\nreported() { printf ''%s\\n'' \"$status_report\" | sed -n \"s/^$1: *//p\" | grep .; }\nask_proxmox() {\n  status_report=$(if is_ct \"$1\"; then pct status \"$1\" --verbose; else qm status \"$1\" --verbose; fi) || status_report=\n  reported status >/dev/null || { echo \"ERROR: the status of guest $1 is unknown\" >&2; exit 1; }\n}\nhas_process() { if is_ct \"$1\"; then ct_runs \"$1\"; else vm_runs \"$1\"; fi; }\nis_stopped() {\n  status_report=\n  is_ct \"$1\" || is_vm \"$1\" || return 1\n  if has_process \"$1\"; then seen_running=$1; return 1; fi\n  if [ \"${seen_running-}\" = \"$1\" ] || ! may_run \"$1\"; then return 0; fi\n  ask_proxmox \"$1\"\n  [ \"$(reported status)\" = stopped ]\n}\nfailed=\nfor id; do\n  [ -d /etc/pve/local/ ] || exit 75\n  ! is_stopped \"$id\" || failed=\"$failed $id\"\ndone\n[ -z \"$failed\" ] || { echo \"guests are not running:$failed\" >&2; exit 1; }\n","guests-running","200"],"boot_id":"","fence":1,"guard_sha256":"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855","node":"pve01","plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":4},"event_id":"06828af1-ce3e-4848-abf5-5091bf6593c5","kind":"run.started","outcome":"started","request_id":"r5","seq":16,"v":1}', '3d5c95e596d91b5aa3ced6f7312973772461c65ce933e8d2c793a2ce4e88a710', 'ace8db64776cf5bfd66abf446c9e5a43af6fdf747538209276653cdb6a91a133');
INSERT INTO public.audit_event VALUES (1, 17, '27d4e2d1-6eeb-40a8-a7a8-4bb936a30182', 1800014640000000, 'run.finished', 'bot', 'pve-prod', 'recover', 'r5', 'done', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"argv":["sh","-c","set -eu\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\npublished() { grep -as \"^pve[^/]*-vm[^/]*/$1:\" /etc/pve/.rrd | cut -d: -f\"$2\"; }\npublished_status() { published \"$1\" 4; }\nis_outdated() {\n  stopped_at=$(grep -m 1 -E \"^UPID:([^:]*:){5}$1:\" /var/log/pve/tasks/active |\n    sed -nE ''s/^UPID:([^:]*:){4}(qm|vz)(stop|shutdown):[^ ]* [01] ([0-9A-F]{8}) OK$/\\4/p'')\n  [ -n \"$stopped_at\" ] && [ \"$(published \"$1\" 6 | sort -n | tail -n 1)\" -le \"$((0x$stopped_at))\" ]\n} 2>/dev/null\nmay_run() {\n  { published_status \"$1\" | grep -qvx stopped && ! is_outdated \"$1\"; } ||\n    grep -qs ''^populated 1'' \"/sys/fs/cgroup/qemu.slice/$1.scope/cgroup.events\" \"/sys/fs/cgroup/lxc/$1/cgroup.events\"\n}\nreported() { printf ''%s\\n'' \"$status_report\" | sed -n \"s/^$1: *//p\" | grep .; }\nask_proxmox() {\n  status_report=$(if is_ct \"$1\"; then pct status \"$1\" --verbose; else qm status \"$1\" --verbose; fi) || status_report=\n  reported status >/dev/null || { echo \"ERROR: the status of guest $1 is unknown\" >&2; exit 1; }\n}\nhas_process() { if is_ct \"$1\"; then ct_runs \"$1\"; else vm_runs \"$1\"; fi; }\nis_stopped() {\n  status_report=\n  is_ct \"$1\" || is_vm \"$1\" || return 1\n  if has_process \"$1\"; then seen_running=$1; return 1; fi\n  if [ \"${seen_running-}\" = \"$1\" ] || ! may_run \"$1\"; then return 0; fi\n  ask_proxmox \"$1\"\n  [ \"$(reported status)\" = stopped ]\n}\nfailed=\nfor id; do\n  [ -d /etc/pve/local/ ] || exit 75\n  ! is_stopped \"$id\" || failed=\"$failed $id\"\ndone\n[ -z \"$failed\" ] || { echo \"guests are not running:$failed\" >&2; exit 1; }\n","guests-running","200"],"exit":0,"fence":1,"finished_us":1800014640000000,"node":"pve01","output":{"bytes":0,"digest":"01e06b9362b99705a5bf56f17f7963cf52579752a774cd6384c5a4ed8de9bf2c"},"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","started_us":1800014640000000,"step":4,"took_us":0},"event_id":"27d4e2d1-6eeb-40a8-a7a8-4bb936a30182","kind":"run.finished","outcome":"done","request_id":"r5","seq":17,"v":1}', 'ace8db64776cf5bfd66abf446c9e5a43af6fdf747538209276653cdb6a91a133', 'b3e57cef58e1439817981143f4dd507f37273981f870b2893a38201e14781cbc');
INSERT INTO public.audit_event VALUES (1, 18, '80c755d1-670e-4d84-87d5-53a3d8f262de', 1800014640000000, 'run.succeeded', 'bot', 'pve-prod', 'recover', 'r5', 'succeeded', '{"action":"recover","actor":"bot","at_us":1800014640000000,"cluster":"pve-prod","detail":{"plan_hash":"f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc","set":{"why":"Recovered 1 guest from pve02"},"why":"Recovered 1 guest from pve02","why_fr":"1 invit\u00e9 r\u00e9cup\u00e9r\u00e9 de pve02"},"event_id":"80c755d1-670e-4d84-87d5-53a3d8f262de","kind":"run.succeeded","outcome":"succeeded","request_id":"r5","seq":18,"v":1}', 'b3e57cef58e1439817981143f4dd507f37273981f870b2893a38201e14781cbc', '5c94b297adab7c2bc64aae11b86fdad729cf5f16d11c50b8faf4ee30acb40765');
INSERT INTO public.audit_event VALUES (1, 19, '6af89929-b47e-4119-8d13-27c55ffbf7ed', 1800014760000000, 'incident.began', 'bot', 'pve-prod', NULL, NULL, 'warning', '{"action":null,"actor":"bot","at_us":1800014760000000,"cluster":"pve-prod","detail":{"about":["recovery pve02"],"began_us":1800014760000000,"guests":[200],"seen":"Replication of 200 guest200 is still disabled after the recovery from pve02 (job 200-0)","seen_text":{"en":"Replication of 200 guest200 is still disabled after the recovery from pve02 (job 200-0)","fr":"La r\u00e9plication de 200 guest200 reste d\u00e9sactiv\u00e9e apr\u00e8s la r\u00e9cup\u00e9ration de pve02 (t\u00e2che 200-0)"}},"event_id":"6af89929-b47e-4119-8d13-27c55ffbf7ed","kind":"incident.began","outcome":"warning","request_id":null,"seq":19,"v":1}', '5c94b297adab7c2bc64aae11b86fdad729cf5f16d11c50b8faf4ee30acb40765', 'c470c05381679dbaec0200102fb422f3c4961d840fd7b3dc488a7243355e70a0');
INSERT INTO public.audit_head VALUES (1, 19, 'c470c05381679dbaec0200102fb422f3c4961d840fd7b3dc488a7243355e70a0', 1800014760000000);
INSERT INTO public.card VALUES ('r5', 'C0OPS', '', '', 0, 0, 1800014640000000, 0);
INSERT INTO public.card VALUES ('r5', 'UBOB', '', '', 0, 0, 1800014640000000, 0);
INSERT INTO public.open_measures VALUES ('pve-prod', 7, 18, '{"measures": {"forced": [], "missed": [{"origin": {"at_us": 1800014640000000, "request": "r5"}, "informed_ids": [1, 3, 4], "source": "pve02", "guests": [200], "clock_lead_s": 0}], "newer_disks": [{"origin": {"at_us": 1800014640000000, "request": "r5"}, "guest": 200, "node": "pve02", "home": "pve01", "jobs": ["200-0"], "due_jobs": [], "name": "guest200", "synced_s": 1800014400, "last_seen_s": 1800014520, "is_given_up": false}], "recovered": [{"origin": {"at_us": 1800014640000000, "request": "r5"}, "guest": 200, "source": "pve02", "target": "pve01", "name": "guest200", "last_host": "", "lacks_disks": false}], "disabled_jobs": [{"origin": {"at_us": 1800014640000000, "request": "r5"}, "id": "200-0", "protects": "pve02", "has_guest": true, "ends": ["pve01", "pve02"]}], "fences": [], "faults": [], "power_offs": [], "last_recovery_us": 1800014640000000, "unread": null, "damage": null, "overwritten": [], "back_from_power_off": [], "ha_states": [], "guest_goals": []}, "last_request": "r5", "applied_steps": 5, "power_requests": {}, "outage_request": "", "baseline": {"guests": {"pve01": [100, 200]}, "absent_since_s": {"pve02": 1800014580}, "undecided": [], "cleared_jobs": [], "observed_s": 1800014760, "last_guests": {"pve02": [200]}, "unmanaged": {}}, "hosts": ["SHA256:pve01", "SHA256:pve02", "SHA256:pve03", "SHA256:pve04"], "shared_steps": {}, "shared_seq": 0}');
INSERT INTO public.outbox VALUES (1, 'message', 'UALICE', '{"text": "\u2705 OK \u00b7 Request r5, Recover 1 guest from pve02 \u2014 done. Recovered 1 guest from pve02", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": [{"type": "text", "text": "\u2705 OK \u00b7 Request r5, Recover 1 guest from pve02 \u2014 done. Recovered 1 guest from pve02"}]}]}], "card_link": {"request": "r5", "channel": "C0OPS", "label": "Open the card and its thread"}}', 1800014640000000, 0, NULL, NULL, NULL);
INSERT INTO public.request VALUES ('r5', 'succeeded', 14, 'pve-prod', '{"team": "T1", "user": "UALICE", "enterprise": ""}', 'alice', 'alice', 'C0OPS', '{"action":"recover","after":{"expected":4,"needed":3,"present":3,"quorate":true,"survives":0},"before":{"expected":4,"needed":3,"present":3,"quorate":true,"survives":0},"claims":{"arrivals":[],"guests":["200"],"nodes":["pve02"],"resources":[],"steps":[],"type":"emergency"},"cluster":"pve-prod","confirm":"pve02","findings":[{"blocks":false,"code":"recover.is-off","fix":null,"level":"note","text":{"en":"pve02 is powered off, according to its BMC","fr":"pve02 est hors tension, d''apr\u00e8s son BMC"}},{"blocks":false,"code":"recover.from-replica","fix":null,"level":"warning","text":{"en":"These guests are recovered without their changes since the last replication: 200 guest200 on pve01 (synced 4 min ago)","fr":"Invit\u00e9s r\u00e9cup\u00e9r\u00e9s sans leurs \u00e9critures depuis la derni\u00e8re r\u00e9plication\u00a0: 200 guest200 sur pve01 (synchronis\u00e9 il y a 4 min)"}},{"blocks":false,"code":"recover.disables-replication","fix":{"en":"pve02 holds the writes since the last sync. Resuming a job overwrites them, and so does a migration to pve02, also by HA","fr":"pve02 d\u00e9tient les \u00e9critures faites depuis la derni\u00e8re synchronisation. La reprise d''une t\u00e2che de r\u00e9plication les \u00e9crase, tout comme une migration vers pve02, m\u00eame par la HA"},"level":"note","text":{"en":"The plan disables these replication jobs, so that they cannot overwrite or delete the disks on pve02: 200-0","fr":"Le plan d\u00e9sactive ces t\u00e2ches de r\u00e9plication, pour qu''elles ne puissent ni \u00e9craser ni supprimer les disques de pve02\u00a0: 200-0"}}],"hosts":{"pve01":{"fingerprint":"SHA256:pve01","login":"root@pve01:22"}},"line":"recover pve02","profiles":[{"are_backups_listed":false,"backup_s":1799978400,"excludes_disks":false,"pool":null,"tags":null,"vmid":200}],"rests_on":{"cluster":"pve-prod","config_version":14,"expected":4,"guests_to_abandon":[],"guests_to_start":[200],"jobs_to_stop":["200-0"],"node":"pve02","ring":[1,3,4],"ring_id":"1.2e","targets":{"200":"pve01"}},"risk":"destructive","statement":null,"steps":[{"argv":["pvesr","disable","200-0"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \"$address\" >/dev/null 2>&1 || echo \"$address answers ping\"; } &\n  for port in 22 8006; do\n    { ! bash -c ''timeout 2 bash -c ''\"''\"'': <>\"/dev/tcp/$0/$1\"''\"''\"'' \"$0\" \"$1\" 2>&1 && echo connected'' \"$address\" \"$port\" | grep -Eq ''connected$|refused'' || echo \"$address answers on port $port\"; } &\n  done\ndone; wait)\n[ -z \"$heard\" ] || { echo \"$heard\" >&2; exit 1; }\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 3\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 4\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000003 0x00000004''\nis ''ring ID'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Ring ID: *//p'')\" 1.2e\n","on":"pve01","phase":{"en":"Stop replication","fr":"Arr\u00eater la r\u00e9plication"},"preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"pve02 answers no probe","fr":"pve02 ne r\u00e9pond \u00e0 aucune sonde"}},{"words":{"en":"votes are as planned","fr":"les voix sont celles pr\u00e9vues"}},{"words":{"en":"members are unchanged","fr":"les membres sont inchang\u00e9s"}}],"secret":"","timeout_s":60,"title":{"en":"Disable replication job 200-0","fr":"D\u00e9sactiver la t\u00e2che de r\u00e9plication 200-0"}},{"argv":["bmc","confirm-off","https://pve02-bmc:443/redfish/v1/Systems/1","uuid:3b712774-7956-5f38-bb3e-911137f7b063"],"guard":"","on":"pve02","on_bmc":true,"phase":{"en":"200 guest200 \u2192 pve01","fr":"200 guest200 \u2192 pve01"},"secret":"","timeout_s":60,"title":{"en":"Confirm that pve02 is still off","fr":"Confirmer que pve02 est toujours \u00e9teint"},"wait":true},{"argv":["sh","-c","set -eu\nfrom=$1 to=$2 note=$3 pending=$4\nif [ -n \"$pending\" ]; then echo \"$pending\" >\"$note\"; else rm -f \"$note\"; fi\nmv \"$from\" \"$to\"\n","recover-config","/etc/pve/nodes/pve02/qemu-server/200.conf","/etc/pve/nodes/pve01/qemu-server/200.conf","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa"],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \"$address\" >/dev/null 2>&1 || echo \"$address answers ping\"; } &\n  for port in 22 8006; do\n    { ! bash -c ''timeout 2 bash -c ''\"''\"'': <>\"/dev/tcp/$0/$1\"''\"''\"'' \"$0\" \"$1\" 2>&1 && echo connected'' \"$address\" \"$port\" | grep -Eq ''connected$|refused'' || echo \"$address answers on port $port\"; } &\n  done\ndone; wait)\n[ -z \"$heard\" ] || { echo \"$heard\" >&2; exit 1; }\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 3\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 4\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000003 0x00000004''\nis ''ring ID'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Ring ID: *//p'')\" 1.2e\nis ''digest of 200.conf'' \"$(cat /etc/pve/nodes/pve02/qemu-server/200.conf | sha256sum | cut -c -64)\" 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\nresources=$(cat /etc/pve/ha/resources.cfg 2>/dev/null) || [ ! -e /etc/pve/ha/resources.cfg ]\nmanager=$(cat /etc/pve/ha/manager_status 2>/dev/null) || [ ! -e /etc/pve/ha/manager_status ]\ncase $(printf ''%s\\n'' \"$resources\" | awk ''/^[^[:space:]#]/ { own = /^(vm|ct):[[:space:]]*200[[:space:]]*$/; if (own) state = \"started\" } own && $1 == \"state\" { state = $2 } END { print state }'') in \"\" | ignored) ;; *) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\ncase $manager in *''\"vm:200\"''*) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\n","key_commands":["mv \"$from\" \"$to\""],"on":"pve01","phase":{"en":"200 guest200 \u2192 pve01","fr":"200 guest200 \u2192 pve01"},"preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"pve02 answers no probe","fr":"pve02 ne r\u00e9pond \u00e0 aucune sonde"}},{"words":{"en":"votes are as planned","fr":"les voix sont celles pr\u00e9vues"}},{"words":{"en":"members are unchanged","fr":"les membres sont inchang\u00e9s"}},{"general":{"en":"each guest''s config is unchanged","fr":"la configuration de chaque invit\u00e9 est inchang\u00e9e"},"words":{"en":"the config of 200 is unchanged","fr":"la configuration de 200 est inchang\u00e9e"}},{"general":{"en":"HA manages none of the guests","fr":"la HA ne g\u00e8re aucun des invit\u00e9s"},"words":{"en":"HA does not manage 200","fr":"la HA ne g\u00e8re pas 200"}}],"secret":"","timeout_s":60,"title":{"en":"Move the config of 200 guest200 to pve01","fr":"D\u00e9placer la configuration de 200 guest200 vers pve01"}},{"argv":["sh","-c","set -eu\ntool=$1 id=$2 note=$3 pending=$4 up_s=$5 unlock=$6\nruns() { [ \"$(\"$tool\" status \"$id\")\" = \"status: running\" ]; }\nlog=$(mktemp)\ntrap ''rm -f \"$log\"'' EXIT\nif ! runs; then\n  [ -z \"$unlock\" ] || \"$tool\" unlock \"$id\" >\"$log\" 2>&1 || true\n  code=0\n  timeout -k 10 600 ${INVOCATION_ID:+systemd-run --scope --quiet --collect --unit=\"run-pve-cluster-bot-$(cat /proc/sys/kernel/random/uuid)\"} \"$tool\" start \"$id\" >>\"$log\" 2>&1 || code=$?\n  cat \"$log\"\n  if ! runs; then\n    case $code in\n      0 | 124 | 137) error= ;;\n      *)\n        last=$(grep . \"$log\" | tail -n 1)\n        case $last in \"start failed: \"*) qemu=$(grep -m 1 ''^kvm: '' \"$log\" || :) ;; *) qemu= ;; esac\n        error=$(printf ''%s '' ${qemu:+\"$qemu\"} \"$last\" | cut -c -300) ;;\n    esac\n    echo \"$pending ${error}exit code $code\" >\"$note\"\n    echo \"ERROR: guest $id did not start\" >&2\n    exit 0\n  fi\nfi\nrm -f \"$note\"\necho \"pve-cluster-bot: guest $id is running\"\nsleep \"$up_s\"\n","start-recovered-guest","qm","200","/etc/pve/nodes/pve02/recover-200.start","pve01 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa","0",""],"guard":"set -eu\nis() { [ \"$2\" = \"$3\" ] || { echo \"$1: $2; approved: $3\" >&2; exit 1; }; }\nis ''host name'' \"$(hostname | cut -d. -f1)\" pve01\nis cluster \"$(cat /etc/pve/corosync.conf | sed -n ''s/[[:space:]]*$//; s/^[[:space:]]*cluster_name:[[:space:]]*//p'' | tail -n 1)\" pve-prod\ncommand -v ping >/dev/null || { echo ''there is no ping here'' >&2; exit 1; }\nheard=$(for address in 10.0.0.12 10.0.1.12 10.0.2.12; do\n  { ! ping -n -q -c 2 -i 0.3 -W 1 \"$address\" >/dev/null 2>&1 || echo \"$address answers ping\"; } &\n  for port in 22 8006; do\n    { ! bash -c ''timeout 2 bash -c ''\"''\"'': <>\"/dev/tcp/$0/$1\"''\"''\"'' \"$0\" \"$1\" 2>&1 && echo connected'' \"$address\" \"$port\" | grep -Eq ''connected$|refused'' || echo \"$address answers on port $port\"; } &\n  done\ndone; wait)\n[ -z \"$heard\" ] || { echo \"$heard\" >&2; exit 1; }\n! corosync-cfgtool -n | grep -q ''^nodeid: 2 reachable'' || { echo ''pve02 has a corosync link'' >&2; exit 1; }\nsaid=$(corosync-quorumtool -siH) || [ \"$?\" -eq 2 ]\nis quorate \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Quorate: *//p'')\" Yes\nis ''votes present'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Total votes: *//p'')\" 3\nis ''votes expected'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Expected votes: *//p'')\" 4\nis ring \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^ *\\(0x[0-9a-f]*\\) .*/\\1/p'' | grep -v 0x00000000 | sort | xargs echo)\" ''0x00000001 0x00000003 0x00000004''\nis ''ring ID'' \"$(printf ''%s\\n'' \"$said\" | sed -n ''s/^Ring ID: *//p'')\" 1.2e\nis ''digest of 200.conf'' \"$(cat /etc/pve/nodes/pve01/qemu-server/200.conf | sha256sum | cut -c -64)\" 75b4011a1882f7834fe90ec20dc68ba150ecf85a54d259f4079e891b73a922fa\nresources=$(cat /etc/pve/ha/resources.cfg 2>/dev/null) || [ ! -e /etc/pve/ha/resources.cfg ]\nmanager=$(cat /etc/pve/ha/manager_status 2>/dev/null) || [ ! -e /etc/pve/ha/manager_status ]\ncase $(printf ''%s\\n'' \"$resources\" | awk ''/^[^[:space:]#]/ { own = /^(vm|ct):[[:space:]]*200[[:space:]]*$/; if (own) state = \"started\" } own && $1 == \"state\" { state = $2 } END { print state }'') in \"\" | ignored) ;; *) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\ncase $manager in *''\"vm:200\"''*) { echo ''HA manages vm:200'' >&2; exit 1; } ;; esac\n","key_commands":["\"$tool\" start \"$id\""],"on":"pve01","phase":{"en":"200 guest200 \u2192 pve01","fr":"200 guest200 \u2192 pve01"},"preconditions":[{"words":{"en":"hostname matches","fr":"le nom d''h\u00f4te correspond"}},{"words":{"en":"cluster is pve-prod","fr":"le cluster est pve-prod"}},{"words":{"en":"pve02 answers no probe","fr":"pve02 ne r\u00e9pond \u00e0 aucune sonde"}},{"words":{"en":"votes are as planned","fr":"les voix sont celles pr\u00e9vues"}},{"words":{"en":"members are unchanged","fr":"les membres sont inchang\u00e9s"}},{"general":{"en":"each guest''s config is unchanged","fr":"la configuration de chaque invit\u00e9 est inchang\u00e9e"},"words":{"en":"the config of 200 is unchanged","fr":"la configuration de 200 est inchang\u00e9e"}},{"general":{"en":"HA manages none of the guests","fr":"la HA ne g\u00e8re aucun des invit\u00e9s"},"words":{"en":"HA does not manage 200","fr":"la HA ne g\u00e8re pas 200"}}],"secret":"","timeout_s":720,"title":{"en":"Start 200 guest200","fr":"D\u00e9marrer 200 guest200"}},{"argv":["sh","-c","set -eu\nis_ct() { [ -e \"/etc/pve/local/lxc/$1.conf\" ]; }\nis_vm() { [ -e \"/etc/pve/local/qemu-server/$1.conf\" ]; }\nvm_runs() { read -r pid <\"/run/qemu-server/$1.pid\" && grep -qzx \".*/qemu-server/$1.pid\" \"/proc/$pid/cmdline\"; } 2>/dev/null\nct_runs() { grep -q \" @.var.lib.lxc.$1.command$\" /proc/net/unix; }\npublished() { grep -as \"^pve[^/]*-vm[^/]*/$1:\" /etc/pve/.rrd | cut -d: -f\"$2\"; }\npublished_status() { published \"$1\" 4; }\nis_outdated() {\n  stopped_at=$(grep -m 1 -E \"^UPID:([^:]*:){5}$1:\" /var/log/pve/tasks/active |\n    sed -nE ''s/^UPID:([^:]*:){4}(qm|vz)(stop|shutdown):[^ ]* [01] ([0-9A-F]{8}) OK$/\\4/p'')\n  [ -n \"$stopped_at\" ] && [ \"$(published \"$1\" 6 | sort -n | tail -n 1)\" -le \"$((0x$stopped_at))\" ]\n} 2>/dev/null\nmay_run() {\n  { published_status \"$1\" | grep -qvx stopped && ! is_outdated \"$1\"; } ||\n    grep -qs ''^populated 1'' \"/sys/fs/cgroup/qemu.slice/$1.scope/cgroup.events\" \"/sys/fs/cgroup/lxc/$1/cgroup.events\"\n}\nreported() { printf ''%s\\n'' \"$status_report\" | sed -n \"s/^$1: *//p\" | grep .; }\nask_proxmox() {\n  status_report=$(if is_ct \"$1\"; then pct status \"$1\" --verbose; else qm status \"$1\" --verbose; fi) || status_report=\n  reported status >/dev/null || { echo \"ERROR: the status of guest $1 is unknown\" >&2; exit 1; }\n}\nhas_process() { if is_ct \"$1\"; then ct_runs \"$1\"; else vm_runs \"$1\"; fi; }\nis_stopped() {\n  status_report=\n  is_ct \"$1\" || is_vm \"$1\" || return 1\n  if has_process \"$1\"; then seen_running=$1; return 1; fi\n  if [ \"${seen_running-}\" = \"$1\" ] || ! may_run \"$1\"; then return 0; fi\n  ask_proxmox \"$1\"\n  [ \"$(reported status)\" = stopped ]\n}\nfailed=\nfor id; do\n  [ -d /etc/pve/local/ ] || exit 75\n  ! is_stopped \"$id\" || failed=\"$failed $id\"\ndone\n[ -z \"$failed\" ] || { echo \"guests are not running:$failed\" >&2; exit 1; }\n","guests-running","200"],"guard":"","on":"pve01","phase":{"en":"Check the result","fr":"V\u00e9rifier le r\u00e9sultat"},"secret":"","timeout_s":120,"title":{"en":"Check that the recovered guests run on pve01","fr":"V\u00e9rifier que les invit\u00e9s r\u00e9cup\u00e9r\u00e9s tournent sur pve01"},"wait":true}],"undo":{"en":"`return pve02` migrates back the guests without newer data there. The others need `--accept replication`, which overwrites that data","fr":"`return pve02` ram\u00e8ne les invit\u00e9s qui n''y ont pas de donn\u00e9es plus r\u00e9centes. Les autres exigent `--accept replication`, qui \u00e9crase ces donn\u00e9es"},"v":1,"verb":"recover","words":{"en":"Recover 1 guest from pve02","fr":"R\u00e9cup\u00e9rer 1 invit\u00e9 de pve02"}}', 'f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc', '{"approve_within_s":14400,"cooldown_s":0,"escalate_to":null,"execute_within_s":900,"hours":[],"max_wait_s":14400,"needs_reason":false,"slots":[{"count":1,"group":"*"}],"tickets":[],"typed":false}', '', '', 1800014640000000, 1800029040000000, 1800014640000000, 1800014640000000, 1800015540000000, 1800014640000000, 1, 'r2', '', false, '', '', '{"en": "Recovered 1 guest from pve02", "fr": "1 invit\u00e9 r\u00e9cup\u00e9r\u00e9 de pve02"}', NULL, 0, NULL, '', 0, false, false, NULL, '');
INSERT INTO public.request_step VALUES ('r5', 0, 'done', 1, '00000000-0000-4000-8000-000000000000', 0, '', 1800014640000000, 1800014640000000);
INSERT INTO public.request_step VALUES ('r5', 1, 'done', 1, '', 0, 'The BMC reports that pve02 is off', 1800014640000000, 1800014640000000);
INSERT INTO public.request_step VALUES ('r5', 2, 'done', 1, '00000000-0000-4000-8000-000000000000', 0, '', 1800014640000000, 1800014640000000);
INSERT INTO public.request_step VALUES ('r5', 3, 'done', 1, '00000000-0000-4000-8000-000000000000', 0, 'pve-cluster-bot: guest 200 is running
', 1800014640000000, 1800014640000000);
INSERT INTO public.request_step VALUES ('r5', 4, 'done', 1, '', 0, '', 1800014640000000, 1800014640000000);
INSERT INTO public.request_vote VALUES ('r5', 'bob', 0, 'approve', '{"team": "T1", "user": "UBOB", "enterprise": ""}', 'bob', 'f4b31e9c52627b6beac0d6a4e739d5101cdcfb9a1d8eb48a6ba71a7abb45d5bc', 1800014640000000, 'modal', 'pve02', '', '["operators", "ops"]');
INSERT INTO public.sight VALUES ('pve-prod', 1800014760000000, 0, '{"at_us": 1800014760000000, "verdicts": {"status": {"level": "bad", "text": {"en": "pve02 is powered off, according to its BMC", "fr": "pve02 est hors tension, d''apr\u00e8s son BMC", "values": {}, "is_literal": true, "code": "node.offline"}, "summary": {"en": "pve-prod has quorum: 3 of 4 votes. Tolerates no more failures", "fr": "pve-prod a le quorum\u00a0: 3 voix sur 4. Ne tol\u00e8re plus aucune panne", "values": {}, "is_literal": true, "code": ""}}, "links status": {"level": "bad", "text": {"en": "6 of 12 connections are down", "fr": "6 connexions sur 12 sont coup\u00e9es", "values": {}, "is_literal": true, "code": ""}, "summary": null}, "certs status": {"level": "warning", "text": {"en": "pve02: no response. pve02 port 22 did not respond within 10 s: check the node''s power and firewall", "fr": "pve02\u00a0: pas de r\u00e9ponse. pve02 port 22 n''a pas r\u00e9pondu en 10 s\u00a0: v\u00e9rifiez l''alimentation et le pare-feu du n\u0153ud", "values": {}, "is_literal": true, "code": "node.no-answer"}, "summary": {"en": "Certificates read on 3 nodes", "fr": "Certificats lus sur 3 n\u0153uds", "values": {}, "is_literal": true, "code": ""}}}, "troubles": [{"about": "off pve02", "level": "bad", "text": {"en": "pve02 is powered off, according to its BMC", "fr": "pve02 est hors tension, d''apr\u00e8s son BMC", "values": {}, "is_literal": true, "code": "node.offline"}, "fix": {"en": "To power it on and put it back in service: /pve-cluster return pve02", "fr": "Pour l''allumer et le remettre en service\u00a0: /pve-cluster return pve02", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "return pve02", "subject": {"nodes": ["pve02"], "guests": [], "storage": "", "link": null}, "faults": []}, {"about": "margin", "level": "warning", "text": {"en": "One more failure would lose quorum", "fr": "Une panne de plus ferait perdre le quorum", "values": {}, "is_literal": true, "code": "quorum.no-margin"}, "fix": {"en": "Do not stop any node until pve02 has rejoined", "fr": "N''arr\u00eatez aucun n\u0153ud tant que pve02 n''a pas rejoint le cluster", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "", "subject": {"nodes": [], "guests": [], "storage": "", "link": null}, "faults": []}, {"about": "recovery pve02", "level": "warning", "text": {"en": "Replication of 200 guest200 is still disabled after the recovery from pve02 (job 200-0)", "fr": "La r\u00e9plication de 200 guest200 reste d\u00e9sactiv\u00e9e apr\u00e8s la r\u00e9cup\u00e9ration de pve02 (t\u00e2che 200-0)", "values": {}, "is_literal": true, "code": "recovery.replication-disabled"}, "fix": {"en": "`return pve02` keeps the last writes on pve02, which the recovered guests lack", "fr": "`return pve02` garde les derni\u00e8res \u00e9critures sur pve02, qui manquent aux invit\u00e9s r\u00e9cup\u00e9r\u00e9s", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "", "subject": {"nodes": ["pve02"], "guests": [200], "storage": "", "link": null}, "faults": []}], "mute": ["pve02"], "unchecked": ["waiting-guests pve02", "files pve02", "congested", "metadata pve02", "metadata-full pve02", "thin-pool pve02", "zfs-errors pve02", "twice", "misplaced", "backup-coverage pve02", "quorum pve02", "links pve02", "certificates pve02", "time-sync pve02", "bond pve02", "container-volumes pve02", "file-systems pve02", "hardware pve02", "damage pve02", "mtus", "multipath pve02", "node-names pve02", "unclean-restart pve02", "pmxcfs pve02", "daemons pve02", "metrics pve02", "disk pve02", "inodes pve02", "hung pve02", "units pve02", "host-keys pve02", "drained pve02", "storage pve02", "pools pve02", "guests pve02", "down-guests pve02", "frozen-guests pve02", "tasks pve02", "locks pve02", "ha-migrations pve02", "replication pve02", "backups pve02", "ceph", "osds", "proxmox-packages pve02", "packages pve02"], "ceph_restart_effects": {}, "unchecked_guests": ["backups pve02"], "figures": {"nodes": [{"name": "pve01", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 9126805504}, "guests": {"running": 2, "total": 2, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve01", "used": 12884901888, "total": 103079215104}}, {"name": "pve02", "is_online": false, "responds": false, "usage": null, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": null}, {"name": "pve03", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve03", "used": 12884901888, "total": 103079215104}}, {"name": "pve04", "is_online": true, "responds": true, "usage": {"cpus": 16, "cpu": 0.02, "memory_total": 68719476736, "memory_used": 6442450944}, "guests": {"running": 0, "total": 0, "unknown": 0, "templates": 0}, "storage": {"id": "local", "node": "pve04", "used": 12884901888, "total": 103079215104}}], "backups": {"failed": 0, "overdue": 0, "uncovered": 0, "unknown": 0}, "guest_names": "100 guest100\n200 guest200", "sound_backups": {"ok": 2, "pending": 0, "exempt": 0}}, "quiet_faults": [], "slow_faults": [], "guest_profiles": "[[100,\"\",[],1799978400,true,false],[200,\"\",[],1799978400,true,false]]"}', '{"judged_us": 1800014760000000, "suspected": {}, "missed": [], "meant": [], "incidents": [{"began_us": 1800014760000000, "lines": [{"trouble": {"about": "off pve02", "level": "bad", "text": {"en": "pve02 is powered off, according to its BMC", "fr": "pve02 est hors tension, d''apr\u00e8s son BMC", "values": {}, "is_literal": true, "code": "node.offline"}, "fix": {"en": "To power it on and put it back in service: /pve-cluster return pve02", "fr": "Pour l''allumer et le remettre en service\u00a0: /pve-cluster return pve02", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "return pve02", "subject": {"nodes": ["pve02"], "guests": [], "storage": "", "link": null}, "faults": []}, "since_us": 1800014580000000, "over_us": null, "is_worse": false, "note": null, "is_snoozed": false, "is_due": false, "resolution": null, "cleared": [], "power": {"state": "off", "faults": null, "has_events": false, "at_us": 1800014760000000}, "began_us": 1800014640000000, "is_outdated": false, "is_held": false}, {"trouble": {"about": "margin", "level": "warning", "text": {"en": "One more failure would lose quorum", "fr": "Une panne de plus ferait perdre le quorum", "values": {}, "is_literal": true, "code": "quorum.no-margin"}, "fix": {"en": "Do not stop any node until pve02 has rejoined", "fr": "N''arr\u00eatez aucun n\u0153ud tant que pve02 n''a pas rejoint le cluster", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "", "subject": {"nodes": [], "guests": [], "storage": "", "link": null}, "faults": []}, "since_us": 1800014580000000, "over_us": null, "is_worse": false, "note": null, "is_snoozed": false, "is_due": false, "resolution": null, "cleared": [], "power": null, "began_us": 1800014640000000, "is_outdated": false, "is_held": false}, {"trouble": {"about": "recovery pve02", "level": "warning", "text": {"en": "Replication of 200 guest200 is still disabled after the recovery from pve02 (job 200-0)", "fr": "La r\u00e9plication de 200 guest200 reste d\u00e9sactiv\u00e9e apr\u00e8s la r\u00e9cup\u00e9ration de pve02 (t\u00e2che 200-0)", "values": {}, "is_literal": true, "code": "recovery.replication-disabled"}, "fix": {"en": "`return pve02` keeps the last writes on pve02, which the recovered guests lack", "fr": "`return pve02` garde les derni\u00e8res \u00e9critures sur pve02, qui manquent aux invit\u00e9s r\u00e9cup\u00e9r\u00e9s", "values": {}, "is_literal": true, "code": ""}, "by": "status", "command": "", "subject": {"nodes": ["pve02"], "guests": [200], "storage": "", "link": null}, "faults": []}, "since_us": 1800014700000000, "over_us": null, "is_worse": false, "note": null, "is_snoozed": false, "is_due": false, "resolution": null, "cleared": [], "power": null, "began_us": 0, "is_outdated": false, "is_held": false}], "verdict": {"en": "pve-prod has quorum: 3 of 4 votes. Tolerates no more failures", "fr": "pve-prod a le quorum\u00a0: 3 voix sur 4. Ne tol\u00e8re plus aucune panne", "values": {}, "is_literal": true, "code": ""}, "ts": "r3", "is_told": true, "impacts": [{"node": "pve02", "text": {"en": "pve02 is down, with no guest waiting for recovery", "fr": "pve02 est en panne, sans invit\u00e9 \u00e0 r\u00e9cup\u00e9rer", "values": {}, "is_literal": true, "code": ""}, "offers_recover": false, "at_us": 1800014760000000, "is_on": false, "offers_fence": false, "command": "recover pve02", "guests_down": 0, "risks_data": false, "outlook": {}}], "protections": {}, "mentions": [], "earlier": [], "retired": [], "replaced_by": "", "newer_disks": ["pve02"], "refused_overwrites": [], "recurrences": null}], "ahead_us": 0, "failures": [{"node": "pve02", "first_us": 1800014580000000, "latest_us": 1800014580000000, "seen_down_us": 1800014760000000, "count": 1, "is_down": true, "longest_us": 0, "posts": {"r3": 1800014700000000}, "announced": ["margin warning", "off pve02 bad"], "about": ""}], "contact": {"channel": "C0OPS", "every_us": 1000000, "hosts": ["SHA256:pve01", "SHA256:pve02", "SHA256:pve03", "SHA256:pve04"], "membership_timeout_us": 7150000, "absent": ["pve02"], "silence": null, "drops": null}, "shutdowns": [], "closed_alerts": [], "away_us": {"pve01": 1799114760000000, "pve02": 1800014760000000, "pve03": 1799114760000000, "pve04": 1799114760000000}, "running_guests": ["pve01 100", "pve01 200", "pve02 200"]}');
SELECT pg_catalog.setval('public.inbox_id_seq', 1, false);
SELECT pg_catalog.setval('public.outbox_id_seq', 1, true);
SELECT pg_catalog.setval('public.procrastinate_events_id_seq', 1, false);
SELECT pg_catalog.setval('public.procrastinate_jobs_id_seq', 1, false);
SELECT pg_catalog.setval('public.procrastinate_periodic_defers_id_seq', 1, false);
SELECT pg_catalog.setval('public.procrastinate_workers_id_seq', 1, false);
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
CREATE UNIQUE INDEX procrastinate_jobs_lock_idx_v1 ON public.procrastinate_jobs USING btree (lock) WHERE (status = 'doing'::public.procrastinate_job_status);
CREATE INDEX procrastinate_jobs_priority_idx_v1 ON public.procrastinate_jobs USING btree (priority DESC, id) WHERE (status = 'todo'::public.procrastinate_job_status);
CREATE INDEX procrastinate_jobs_queue_name_idx_v1 ON public.procrastinate_jobs USING btree (queue_name);
CREATE UNIQUE INDEX procrastinate_jobs_queueing_lock_idx_v1 ON public.procrastinate_jobs USING btree (queueing_lock) WHERE (status = 'todo'::public.procrastinate_job_status);
CREATE INDEX procrastinate_jobs_todo_doing_lock_idx_v1 ON public.procrastinate_jobs USING btree (lock) WHERE (status = ANY (ARRAY['todo'::public.procrastinate_job_status, 'doing'::public.procrastinate_job_status]));
CREATE INDEX procrastinate_periodic_defers_job_id_fkey_v1 ON public.procrastinate_periodic_defers USING btree (job_id);
CREATE UNIQUE INDEX uq_request_busy_cluster ON public.request USING btree (cluster) WHERE (((state)::text = ANY ((ARRAY['indeterminate'::character varying, 'running'::character varying])::text[])) AND (NOT is_background) AND (NOT is_shared));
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
